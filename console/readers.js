// @ts-check
/** readers - which groups read a topic. All groups are looked at for it, so seldom, and the screen does not wait. */
import { get, target } from "./api.js";
import { h } from "./dom.js";
import { count, duration } from "./format.js";
import { card, refused, table } from "./ui.js";

const AGAIN_MS = 60000;

/** @param {import("./main.js").Context} ctx @param {string} topic */
export async function learnReaders(ctx, topic) {
  const { ui } = ctx;
  if (Date.now() - (ui.readersAt || 0) < AGAIN_MS) return;
  ui.readersAt = Date.now();
  ui.readers = await get(target("/klamm/v1/clusters/{}/groups", [ctx.arn], { order: "lag", topicName: topic, maxResults: 50 }), { aside: true }).catch((refusal) => ({ refusal }));
  ctx.redraw();
}

/** How old the first record is that a group has not read. @param {number | null | undefined} ms */
export const behind = (ms) => (ms === 0 ? "none" : duration(ms ?? undefined));

/** @param {import("./main.js").Context} ctx */
export function readersCard(ctx) {
  const found = ctx.ui.readers;
  const body = !found ? h("p.empty", null, "Loading consumer groups…") : found.refusal ? h("div.body", null, refused(found.refusal))
    : table([{ name: "Group", wide: true, of: (g) => h("a", { href: `#/clusters/${encodeURIComponent(ctx.name)}/groups/${encodeURIComponent(g.groupId)}` }, g.groupId) },
      { name: "Time lag", number: true, of: (g) => behind(g.lagMs) }, { name: "Offset lag", number: true, of: (g) => count(g.lag) }],
    found.groups, { key: (g) => g.groupId, empty: "No consumer group has read this topic.", label: "Consumer groups" });
  return card("Consumer groups", body, { flush: true, key: "readers" });
}
