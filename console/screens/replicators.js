// @ts-check
/** replicators - all replicators, with their state, problems and lag. */
import { all } from "../api.js";
import { h } from "../dom.js";
import { many } from "../format.js";
import { createReplicator } from "../replicators/create.js";
import { findSides, isChanging, linkSide, loadStatus, printKnown, problemsBadge, replicatorHref, REPLICATORS } from "../replicators/model.js";
import { asCommands, card, note, stateBadge, table, when } from "../ui.js";

/** The number of replicators in the last load. Each costs one call. */
let listed = 0;

async function load() {
  const found = (await all(REPLICATORS, "replicators")).sort((a, b) => a.replicatorName.localeCompare(b.replicatorName));
  listed = found.length;
  const rows = await Promise.all(found.map(async (r) => ({ ...r, ...findSides(r), status: await loadStatus(r.replicatorArn) })));
  return { rows, busy: found.some(isChanging) };
}

/** @type {import("../main.js").Screen} */
export const replicators = {
  title: () => "Replicators", label: "Replicators", load,
  get calls() { return 1 + listed; },
  view: (ctx) => {
    /** @type {any[]} */
    const rows = ctx.data.rows, failure = rows.find((r) => r.status.failure && r.replicatorState !== "DELETING")?.status.failure;
    return [
      h("div.row.apart", null, h("div", null, h("h1", null, "Replicators"), h("p.quiet", null, "A replicator copies topics and consumer group offsets from one cluster to another.")),
        ctx.may("CreateReplicator") && h("button.main", { type: "button", onclick: createReplicator }, "Create replicator")),
      failure && note("", failure),
      card(many(rows.length, "replicator"), table([
        { name: "Name", wide: true, of: (r) => h("a", { href: replicatorHref(r.replicatorName) }, r.replicatorName) },
        { name: "State", of: (r) => stateBadge(r.replicatorState) }, { name: "Problems", of: (r) => problemsBadge(r.status) },
        { name: "Source and target", wide: true, of: (r) => [linkSide(r.source), " to ", linkSide(r.target)] },
        { name: "Lag", number: true, of: (r) => printKnown(r.status.totals?.messageLag) }, { name: "Created", of: (r) => when(r.creationTime) }],
      rows, { key: (r) => r.replicatorArn, empty: "No replicators.", label: "Replicators" }), { flush: true, key: "list" }),
      asCommands({ klamm: "klamm replicator list", aws: "aws kafka list-replicators" }, ctx),
    ];
  },
};
