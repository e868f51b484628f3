// @ts-check
/** groups - who reads, and how far behind each is: the furthest behind first. */
import { get, target } from "../api.js";
import { h } from "../dom.js";
import { count } from "../format.js";
import { pager, pageToken, searchBox } from "../paging.js";
import { behind } from "../readers.js";
import { asCommands, badge, card, table } from "../ui.js";

/** @param {string} state */
export const groupState = (state) => badge({ stable: "good", empty: "", dead: "bad" }[state.toLowerCase()] ?? "busy", state.toLowerCase());

/** @param {import("../main.js").Context} ctx @param {string} id */
export const groupHref = (ctx, id) => `#/clusters/${encodeURIComponent(ctx.name)}/groups/${encodeURIComponent(id)}`;

/** @type {import("../main.js").Screen} */
export const groups = {
  title: (ctx) => `Consumer groups of ${ctx.name}`, label: "Consumer groups", calls: 6, // one, for which an agent looks at all groups
  load: (ctx) => get(target("/klamm/v1/clusters/{}/groups", [ctx.arn], { order: "lag", maxResults: 50, prefix: ctx.ui.search, nextToken: pageToken(ctx) })),
  view: (ctx) => [
    h("div.row.apart", null, h("div", null, h("h1", null, "Consumer groups"), h("p.quiet", null, "Sorted by lag, highest first.")), searchBox(ctx, "Filter by prefix")),
    card("Groups", table([
      { name: "Group", wide: true, of: (g) => h("a", { href: groupHref(ctx, g.groupId) }, g.groupId) }, { name: "State", of: (g) => groupState(g.state) }, { name: "Type", of: (g) => g.type.toLowerCase() },
      { name: "Members", number: true, of: (g) => count(g.memberCount) }, { name: "Time lag", number: true, of: (g) => behind(g.lagMs) }, { name: "Offset lag", number: true, of: (g) => count(g.lag) }],
    ctx.data.groups, { key: (g) => g.groupId, empty: ctx.ui.search ? "No groups match this prefix." : "No consumer groups.", label: "Groups" }), { flush: true, key: "groups" }),
    pager(ctx, ctx.data.nextToken, "groups"),
    asCommands({ klamm: `klamm group list ${ctx.name} --order lag${ctx.ui.search ? ` --prefix ${ctx.ui.search}` : ""}` }, ctx),
  ],
};
