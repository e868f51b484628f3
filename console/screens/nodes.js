// @ts-check
/** nodes - the machines: what they have, what runs there, and how more of them join. */
import { all, call, target } from "../api.js";
import { begin } from "../act.js";
import { h } from "../dom.js";
import { many } from "../format.js";
import { asCommands, bar, card, code, facts, note, stateBadge, when } from "../ui.js";

/** @param {import("../main.js").Context} ctx */
async function join(ctx) {
  try {
    ctx.ui.token = (await call("POST", "/klamm/v1/nodes/token")).token;
  } catch (e) {
    ctx.ui.refusal = e.message;
  }
  ctx.redraw();
}

/** @param {import("../main.js").Context} ctx @param {any} n */
function remove(ctx, n) {
  begin({ title: `Remove node ${n.name}`, verb: "Remove node permanently", danger: true,
    fields: () => [h("p", null, "Remove a node only if its machine will not return. Its brokers and controllers are recreated on other nodes in the same zone and copy their data from the remaining replicas. Partitions with no other replica lose their records."),
      h("label.check", null, h("input", { type: "checkbox", name: "lost", value: "true" }), h("span", null, "I accept that the data on this node is lost (required if the node has brokers or controllers)"))],
    wish: (f) => ({ method: "DELETE", target: target("/klamm/v1/nodes/{}", [n.name], { dataIsLost: f.get("lost") ? "true" : undefined }) }),
    command: (f) => `klamm node remove ${n.name}${f.get("lost") ? " --data-is-lost" : ""}`, done: ctx.reload });
}

/** @param {any} n @param {string} what @param {string} unit */
const use = (n, what, unit) => {
  const taken = n.taken?.[what] || 0, has = n.capacity?.[what] || 0;
  return h("div.stack.tight", null, h("span", null, `${Math.round(taken).toLocaleString("en-US")} of ${Math.round(has).toLocaleString("en-US")}${unit}`), bar(has ? (100 * taken) / has : 0, `Allocated on ${n.name}`));
};

/** @param {any} n @param {import("../main.js").Context} ctx */
const nodeCard = (n, ctx) => card(n.name, h("div.stack", null,
  n.capacity && facts([["vCPUs allocated", use(n, "vcpus", "")], ["Memory allocated", use(n, "memoryGiB", " GiB")], ["Storage allocated", use(n, "storageGiB", " GiB")]]),
  h("dl.list.small", null, h("dt", null, "Zone"), h("dd", null, n.zone), h("dt", null, "Joined"), h("dd", null, when(n.joinedTime)), n.limits && [h("dt", null, "Resource limits"), h("dd", null, n.limits)],
    h("dt", null, "Processes"), h("dd", null, n.processes.length ? n.processes.map((/** @type {any} */ p) => h("div", { key: `${p.clusterName}${p.id}` }, `${p.kind} ${p.id} of `, h("a", { href: `#/clusters/${encodeURIComponent(p.clusterName)}` }, p.clusterName), p.state !== "running" && ` (${p.state})`)) : "none"))),
{ key: n.name, actions: [stateBadge(n.state), ctx.may("KlammRemoveNode") && n.state === "AWAY" && h("button.tiny.danger", { type: "button", onclick: () => remove(ctx, n) }, "Remove")] });

/** @type {import("../main.js").Screen} */
export const nodes = {
  title: () => "Nodes", label: "Nodes", calls: 1,
  load: async () => ({ nodes: await all("/klamm/v1/nodes", "nodes") }),
  view: (ctx) => {
    const zones = [...new Set(ctx.data.nodes.map((/** @type {any} */ n) => n.zone))].sort();
    return [
      h("div.row.apart", null, h("div", null, h("h1", null, "Nodes"), h("p.quiet", null, `${many(ctx.data.nodes.length, "node")} in ${many(zones.length, "zone")}`)), ctx.may("KlammCreateNodeToken") && h("button", { type: "button", onclick: () => join(ctx) }, "Add node")),
      ctx.ui.refusal && note("bad", ctx.ui.refusal),
      ctx.ui.token && card("Run this command on the new machine", h("div.stack.tight", null, code(`klamm-agent join ${ctx.ui.token} --zone ${zones[0] || "ZONE"}`, "join command"), h("p.small.quiet", null, "The join token is valid for one node and expires in one hour. Keep it secret.")), { key: "token" }),
      h("div.cards", { key: "cards" }, ctx.data.nodes.map((/** @type {any} */ n) => nodeCard(n, ctx))),
      asCommands({ klamm: "klamm node list\nklamm node token" }, ctx),
    ];
  },
};
