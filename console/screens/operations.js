// @ts-check
/** operations - what was done to a cluster and what is under way: how far, why it waits, what to do. */
import { begin } from "../act.js";
import { get, target } from "../api.js";
import { h } from "../dom.js";
import { duration, words } from "../format.js";
import { asCommands, badge, bar, card, note, stateBadge, stateTone, when } from "../ui.js";

/** What changes, member by member. @param {any} o */
function changes(o) {
  const before = o.sourceClusterInfo || {}, after = o.targetClusterInfo || {};
  return Object.keys(after).filter((k) => k !== "brokerCountUpdateInfo" && JSON.stringify(before[k]) !== JSON.stringify(after[k])).map((k) => {
    const print = (/** @type {any} */ v) => (v === undefined ? "–" : typeof v === "object" ? JSON.stringify(v) : String(v));
    return h("li", { key: k }, `${words(k.replace(/([A-Z])/g, " $1"))}: `, h("span.mono", null, print(before[k])), " → ", h("span.mono", null, print(after[k])));
  });
}

/** @param {any} o */
const took = (o) => (o.endTime ? Date.parse(o.endTime) : Date.now()) - Date.parse(o.creationTime);

/** @param {any[]} steps */
const stepList = (steps) => h("div.row", null, steps.map((s) => {
  const status = s.stepInfo.stepStatus;
  return h("span", { key: s.stepName }, badge(status === "COMPLETED" ? "good" : status === "FAILED" ? "bad" : status === "IN_PROGRESS" ? "busy" : "", words(s.stepName)));
}));

/** @param {any} o @param {import("../main.js").Context} ctx */
function cancel(o, ctx) {
  begin({ title: `Cancel operation (${words(o.operationType).toLowerCase()})`, verb: "Roll back", danger: true, planless: true,
    fields: () => [h("p", null, "The changes made so far are rolled back, one broker or controller at a time. The cluster stays available.")],
    wish: () => ({ method: "DELETE", target: target("/klamm/v1/operations/{}", [o.operationArn]) }), done: ctx.reload });
}

/** @param {any} o @param {import("../main.js").Context} ctx */
export function runningOperation(o, ctx) {
  const steps = o.operationSteps || [], done = steps.filter((/** @type {any} */ s) => s.stepInfo.stepStatus === "COMPLETED").length;
  const at = steps.find((/** @type {any} */ s) => s.stepInfo.stepStatus === "IN_PROGRESS"), cancels = ctx.may("KlammCancelOperation") && !/^(CREATE|DELETE)_CLUSTER$/.test(o.operationType);
  return h("div.stack.tight", null, h("div.row.apart", null, h("strong", null, words(o.operationType)), h("span.quiet", null, `running for ${duration(took(o))}`)),
    steps.length > 0 && bar((100 * (done + (at ? 0.5 : 0))) / steps.length, "Progress"),
    h("p", { role: "status" }, at ? `Step ${done + 1} of ${steps.length}: ${words(at.stepName).toLowerCase()}` : words(o.operationState)),
    ctx.data.cluster?.stateInfo?.message && note("warn", ctx.data.cluster.stateInfo.message),
    changes(o).length > 0 && h("ul.small", null, changes(o)),
    cancels && h("div", null, h("button.tiny", { type: "button", onclick: () => cancel(o, ctx) }, "Cancel operation")));
}

/** @param {any} o @param {import("../main.js").Context} ctx */
function entry(o, ctx) {
  const over = Boolean(o.endTime);
  return h("li", { key: o.operationArn, class: stateTone(o.operationState) }, h("div.stack.tight", null,
    over ? [h("div.row", null, h("strong", null, words(o.operationType)), stateBadge(o.operationState), h("span.quiet.small", null, when(o.creationTime), ` · took ${duration(took(o))}`)),
      o.operationSteps?.length > 0 && stepList(o.operationSteps), changes(o).length > 0 && h("ul.small", null, changes(o))] : runningOperation(o, ctx),
    o.errorInfo && note("bad", h("strong", null, `${o.errorInfo.errorCode}. `), o.errorInfo.errorString)));
}

/** @type {import("../main.js").Screen} */
export const operations = {
  title: (ctx) => `Operations of ${ctx.name}`, label: "Operations", calls: 2,
  load: async (ctx) => {
    const [description, list] = await Promise.all([get(target("/api/v2/clusters/{}", [ctx.arn])),
      get(target("/v1/clusters/{}/operations", [ctx.arn], { maxResults: ctx.ui.most || 20 }))]);
    const found = list.clusterOperationInfoList;
    return { cluster: description.clusterInfo, list: found, more: Boolean(list.nextToken), busy: found.some((/** @type {any} */ o) => !o.endTime) };
  },
  view: (ctx) => [
    h("div.row.apart", null, h("h1", null, "Operations"), h("p.quiet", null, ctx.data.busy ? "An operation is in progress" : "No operation is in progress")),
    card("History", h("ol.line", null, ctx.data.list.map((/** @type {any} */ o) => entry(o, ctx))), { key: "list" }),
    ctx.data.more && h("button", { type: "button", onclick: () => { ctx.ui.most = 100; ctx.reload(); } }, "Show up to 100 operations"),
    asCommands({ klamm: `klamm operations ${ctx.name}\nklamm events ${ctx.name} --follow`, aws: `aws kafka list-cluster-operations --cluster-arn ${ctx.arn}` }, ctx),
  ],
};
