// @ts-check
/** problems - the current problems of a replicator, and the dialog that resolves one by accepting its loss or approving its change. */
import { begin } from "../act.js";
import { h } from "../dom.js";
import { count } from "../format.js";
import { quoted } from "../text.js";
import { card, note, table, when } from "../ui.js";
import { replicatorRoute } from "./model.js";

const WITHHELD = "TopicSyncError.ChangeWithheld";
const SKIPS_RECORD = "The replicator skips this one record. It will never reach the target.";
/** @type {Map<string, string>} */
const LOSSES = new Map([
  ["ReplicationError.SourceRecordsDeleted", "The records that the source deleted before they were copied stay missing at the target. Resolving removes the report of this gap."],
  ["ReplicationError.SourceTopicRecreated", "Records of the old source topic that were not copied are lost. The records of the new topic are appended to those of the old one at the target."],
  ["ReplicationError.SourceTopicDeleted", "The replicator forgets its position in this topic. Records that were not copied are lost. If the topic still exists and only a permission is missing, restore that permission instead."],
  ["ReplicationError.SourceTruncated", "The target keeps records that the source no longer has. Copying continues from the point where the two diverged."],
  ["ReplicationError.TargetTopicRecreated", "Copying starts again from the first record that was copied, if the source still has it. Records that only the deleted target topic had are lost."],
  ["ReplicationError.RecordTooLarge", `${SKIPS_RECORD} To keep it, raise max.message.bytes of the target topic instead.`],
  ["ReplicationError.RecordRejected", `${SKIPS_RECORD} To keep it, fix the cause at the target instead.`],
  ["ReplicationError.SourceBatchUnreadable", "The replicator skips this batch. Its records will never reach the target."],
  ["ReplicationError.TombstonesMissed", "Keys that were deleted at the source can stay at the target."],
  [WITHHELD, "The replicator applies this change once at the target, where it can add or delete records, move keys or lock out clients."],
]);

/** @param {any} p */
const locateProblem = (p) => [p.topic !== undefined && `topic ${p.topic}`, p.partition !== undefined && `partition ${p.partition}`, p.group !== undefined && `group ${p.group}`].filter(Boolean).join(", ");

/** @param {import("../main.js").Context} ctx @param {any} r @param {any} p */
function resolveProblem(ctx, r, p) {
  const command = `klamm replicator resolve ${r.replicatorName} --topic=${quoted(p.topic)}${p.partition === undefined ? "" : ` --partition ${p.partition}`} --code ${p.code}`;
  begin({ title: "Resolve a problem", verb: p.code === WITHHELD ? "Approve the change" : "Accept the loss", danger: true, planless: true,
    fields: () => [h("p.wrap", null, h("strong", null, p.code), `: ${locateProblem(p)}`), h("p.wrap", null, p.message),
      note("warn", LOSSES.get(p.code) || "The records that this problem affects may never reach the target."),
      h("label.check", null, h("input", { type: "checkbox", name: "accepted", required: true }), h("span", null, p.code === WITHHELD ? "I approve this change, whose effects can be permanent." : "I accept this loss, which cannot be undone.")),
      h("p.hint.wrap", null, "Equivalent command: ", h("code", null, command))],
    wish: () => ({ method: "POST", target: replicatorRoute(r.replicatorArn, "resolve"), body: { topic: p.topic, partition: p.partition, code: p.code, token: p.token } }), done: ctx.reload });
}

/** @param {import("../main.js").Context} ctx @param {any} r @param {any} status @param {boolean} mayResolve */
export function problemsCard(ctx, r, status, mayResolve) {
  /** @type {any[]} */
  const problems = status.problems || [];
  if (!problems.length) return null;
  const rows = problems.map((p, index) => ({ ...p, index }));
  return card("Problems", [table([
    { name: "Problem", wide: true, of: (p) => [h("strong.bad", null, p.code), h("div.small", null, p.message)] },
    { name: "Affects", wide: true, of: (p) => locateProblem(p) || "the replicator" },
    { name: "Since", of: (p) => (p.sinceMs ? when(new Date(p.sinceMs).toISOString()) : "unknown") },
    { name: "", of: (p) => p.token && mayResolve && h("button.tiny", { type: "button", "aria-label": `Resolve ${p.code} of ${locateProblem(p)}`, onclick: () => resolveProblem(ctx, r, p) }, "Resolve") }],
  rows, { key: (p) => p.token || String(p.index), empty: "", label: "Problems" }),
  status.problemCount > problems.length && h("p.empty", null, `Showing the ${count(problems.length)} most serious of ${count(status.problemCount)} problems.`)], { flush: true, key: "problems" });
}
