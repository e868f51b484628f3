// @ts-check
/** balance - what each broker holds and leads, before and after a rebalance, and the moves between. */
import { call, get, target } from "../api.js";
import { h } from "../dom.js";
import { bytes, count, many, words } from "../format.js";
import { asCommands, bar, card, note, say, stateBadge, table } from "../ui.js";

/** @param {import("../main.js").Context} ctx @param {any} body */
async function ask(ctx, body) {
  try {
    await call("POST", target("/klamm/v1/clusters/{}/rebalance", [ctx.arn]), body);
  } catch (e) {
    say("bad", e.message);
  }
  await ctx.reload();
}

/** @param {import("../main.js").Context} ctx */
async function cancel(ctx) {
  try {
    await call("DELETE", target("/klamm/v1/clusters/{}/rebalance", [ctx.arn]));
  } catch (e) {
    say("bad", e.message);
  }
  await ctx.reload();
}

/** @param {(n: number) => string} print @param {string} member */
const change = (print, member) => (/** @type {any} */ b) => [print(b.before[member]), b.after && b.after[member] !== b.before[member] && [" → ", h("strong", null, print(b.after[member]))]];

/** @type {import("../main.js").Screen} */
export const balance = {
  title: (ctx) => `Rebalance ${ctx.name}`, label: "Rebalance", calls: 1,
  load: async ({ arn }) => {
    try {
      const r = await get(target("/klamm/v1/clusters/{}/rebalance", [arn]));
      return { r, busy: !r.over };
    } catch (e) {
      if (e.status === 404) return { r: null };
      throw e;
    }
  },
  view: (ctx) => {
    const { r } = ctx.data, may = ctx.may("KlammRebalance"), planned = r?.over && r.dryRun && r.state === "done" && r.movesTotal > 0;
    return [
      h("div.row.apart", null, h("h1", null, "Rebalance"), h("div.row", null,
        may && (!r || r.over) && h("button", { type: "button", onclick: () => ask(ctx, { dryRun: true }) }, "Plan a rebalance"),
        may && planned && h("button.main", { type: "button", onclick: () => ask(ctx, {}) }, `Start rebalance (moves ${bytes(r.bytesTotal)})`),
        ctx.may("KlammCancelRebalance") && r && !r.over && h("button", { type: "button", onclick: () => cancel(ctx) }, "Cancel rebalance"))),
      !r && h("p.empty.card", null, "No rebalance has been planned. Planning moves no data: it shows how replicas would be distributed across the brokers."),
      r && card(r.dryRun ? "Plan" : "Progress", h("div.stack.tight", null,
        h("div.row", null, stateBadge(r.dryRun && r.state === "done" ? "planned" : r.state), h("span", null, r.movesTotal === undefined ? "" : r.movesTotal ? `${r.dryRun ? "" : `${count(r.movesDone)} of `}${many(r.movesTotal, "move")}, ${r.dryRun ? "" : `${bytes(r.bytesDone)} of `}${bytes(r.bytesTotal)}` : "The cluster is balanced. No partitions need to move.")),
        !r.over && r.movesTotal > 0 && bar((100 * r.movesDone) / r.movesTotal, "Moves completed"), r.reason && r.movesTotal !== 0 && note(r.state === "failed" ? "bad" : "", r.reason)), { key: "state" }),
      r?.brokers && card("Brokers", table([{ name: "Broker", of: (b) => `Broker ${b.id}` }, { name: "Zone", of: (b) => b.zone }, { name: "Size", number: true, of: change(bytes, "bytes") },
        { name: "Replicas", number: true, of: change(count, "replicas") }, { name: "Leaders", number: true, of: change(count, "leaders") }], r.brokers, { key: (b) => b.id, empty: "", label: "Brokers before and after" }), { flush: true, key: "brokers" }),
      r?.moves?.length > 0 && card("Moves", table([{ name: "Partition", wide: true, of: (m) => `${m.topic}-${m.partition}` }, { name: "From brokers", of: (m) => m.replicas.join(", ") }, { name: "To brokers", of: (m) => m.wanted.join(", ") },
        { name: "Size", number: true, of: (m) => bytes(m.bytes) }, { name: "Reason", of: (m) => words(m.reason) }], r.moves.slice(0, 100), { key: (m) => `${m.topic}-${m.partition}`, empty: "", label: "Moves" }), { flush: true, key: "moves" }),
      r?.moves?.length > 100 && h("p.quiet", null, "Showing the first 100 moves."),
      asCommands({ klamm: `klamm rebalance ${ctx.name} --dry-run\nklamm rebalance ${ctx.name}`,
        Terraform: ['action "klamm_rebalance" "this" {', "  config {", `    cluster_arn = "${ctx.arn}"`, "  }", "}"].join("\n") }, ctx),
    ];
  },
};
