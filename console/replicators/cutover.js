// @ts-check
/** cutover - the check that says when clients can switch from a replicator's source to its target. */
import { begin } from "../act.js";
import { h } from "../dom.js";
import { words } from "../format.js";
import { badge, card, checkbox, facts, field, note, table } from "../ui.js";
import { printKnown, replicatorRoute } from "./model.js";

const PHASES = [["WAITING_FOR_PRODUCERS", "Wait until the source receives no records"], ["WAITING_FOR_LAG", "Wait until every record is copied"],
  ["WAITING_FOR_CONSUMERS", "Wait until the consumers at the source have stopped"], ["SYNCING_OFFSETS", "Synchronize the group offsets"], ["VERIFYING", "Verify both clusters"]];

const RISKS = [["foreign-records", "Foreign records at the target"], ["missing-records", "Missing records"], ["group-offsets", "Wrong group offsets"], ["partitions", "Different partition counts"]];

/** Unused options are left out, because an older process cannot pass a check that has any. @param {FormData} f */
function buildCutoverRequest(f) {
  const readSelection = (/** @type {string} */ name) => (f.get(name) ? [f.get(name)] : undefined);
  return { quietSeconds: Number(f.get("quiet")), topics: readSelection("topics"), groups: readSelection("groups"), full: f.has("full") || undefined,
    blockWrites: f.has("blockWrites") || undefined, accept: f.has("accept") ? f.getAll("accept") : undefined };
}

/** `cutoverId` is present from the request on, and `cutover` once the process reports that check. @param {any} status */
export const isCutoverRunning = (status) => Boolean(status.fresh && status.cutoverId) && !/^(READY|FAILED)$/.test(status.cutover?.phase);

/** @param {import("../main.js").Context} ctx @param {any} r */
export function startCutover(ctx, r) {
  begin({ title: `Check the cutover of ${r.replicatorName}`, verb: "Start check", planless: true,
    fields: () => [h("p", null, "Stop the producers and consumers at the source first. The check waits until everything is copied, synchronizes the group offsets and verifies both clusters. It moves no client, and the replicator keeps running."),
      field("Quiet period (seconds)", { name: "quiet", type: "number", min: 1, max: 3600, value: "10", required: true, autofocus: true }, "How long the source must receive no records."),
      field("Topics", { name: "topics" }, "A regular expression for the topics whose producers switch. Leave both fields empty to switch all clients."),
      field("Consumer groups", { name: "groups" }, "A regular expression. By default, the groups that read those topics switch."),
      checkbox("full", "on", "Compare every record", "", false),
      checkbox("blockWrites", "on", "Block writes at the source", "The block stays only if the check passes. It also stops a way back.", false),
      h("details", null, h("summary", null, "Findings to accept as warnings"), RISKS.map(([kind, label]) => checkbox("accept", kind, label, "", false)))],
    wish: (f) => ({ method: "POST", target: replicatorRoute(r.replicatorArn, "cutover"), body: buildCutoverRequest(f) }), done: ctx.reload });
}

/** @param {import("../main.js").Context} ctx @param {any} r */
function endCutover(ctx, r) {
  begin({ title: `End the cutover check of ${r.replicatorName}`, verb: "End check", planless: true, fields: () => h("p", null, "The result of the check is discarded. The replicator keeps running."),
    wish: () => ({ method: "DELETE", target: replicatorRoute(r.replicatorArn, "cutover") }), done: ctx.reload });
}

/** @param {any} r @param {Record<string, any>} blocks */
const listBlocks = (r, blocks) => h("div.stack", null,
  table([{ name: "Source topic", wide: true, of: (topic) => topic }, { name: "Write block", wide: true, of: (topic) => blocks[topic].error || blocks[topic].state.toLowerCase() }],
    Object.keys(blocks), { key: (topic) => topic, empty: "", label: "Write blocks" }),
  h("p.hint.wrap", null, "To allow writes again: ", h("code", null, `klamm replicator unblock ${r.replicatorName}`)));

/** @param {any} c */
function listPhases(c) {
  const current = c.phase === "READY" ? PHASES.length : PHASES.findIndex(([phase]) => phase === c.phase);
  return current >= 0 && h("ol.line", null, PHASES.map(([phase, text], i) => h("li", { key: phase, class: i < current ? "good" : i === current ? "busy" : "", "aria-current": i === current ? "step" : undefined },
    h("div.row", null, text, h("span.small.quiet", null, i < current ? "done" : i === current ? "in progress" : "")), i === current && h("p.small.wrap", null, c.message))));
}

/** @param {import("../main.js").Context} ctx @param {any} r @param {any} status @param {boolean} mayEnd */
export function cutoverCard(ctx, r, status, mayEnd) {
  if (!status.cutoverId) return status.blocks ? card("Cutover", listBlocks(r, status.blocks), { key: "cutover" }) : null;
  const c = status.cutover || { phase: status.fresh ? "STARTING" : "UNKNOWN" };
  const isReady = c.phase === "READY", hasFailed = c.phase === "FAILED";
  return card("Cutover", h("div.stack", null,
    h("div.row", { role: "status" }, badge(isReady ? "good" : hasFailed ? "bad" : status.fresh ? "busy" : "", words(c.phase).toLowerCase()),
      isReady && h("strong.wrap", null, c.message || "Clients can switch to the target."), hasFailed && h("strong", null, "Do not switch clients.")),
    hasFailed && c.message && note("bad", c.message),
    c.findings?.length > 0 && h("ul.small.wrap", null, c.findings.map((/** @type {string} */ text) => h("li", null, text))),
    c.warnings?.map((/** @type {string} */ text) => note("warn", text)),
    isReady && c.topics?.length > 0 && h("p.small.wrap", null, `Topics whose producers can switch: ${c.topics.join(", ")}`),
    listPhases(c), status.blocks && listBlocks(r, status.blocks),
    (isReady || hasFailed) && facts([["Partitions", printKnown(c.partitions)], ["Consumer groups", printKnown(c.groups)], ["Records compared", printKnown(c.recordsCompared)]])),
  { key: "cutover", actions: mayEnd && h("button.tiny", { type: "button", onclick: () => endCutover(ctx, r) }, "End check") });
}
