// @ts-check
/** events - what has happened to a cluster, newest first. */
import { get, target } from "../api.js";
import { h } from "../dom.js";
import { many, words } from "../format.js";
import { asCommands, card, when } from "../ui.js";

const SHOWN = 200;

/** @param {string} type */
const tone = (type) => (/FAILED|PROBLEM$|LOST|DIED|REFUSED|DAMAGED|DIFFERS|WRITES_STOPPED/.test(type) ? "bad" : /HEALING|LOSS_|REPLICATOR_(MOVED|STOPPED)|WAITS|REMOVED|DELET|REPLICA_/.test(type) ? "warn" : /ACTIVE|RUNNING|(?<!VERIFICATION_)ENDED|CREATED|CLEARED|BACK|RESUMED/.test(type) ? "good" : "busy");

/** Adds the new events to `known`, and keeps the latest thousand, as klammd does. @param {string} route @param {string} arn @param {any[]} known */
export async function loadEvents(route, arn, known) {
  for (let answer; !answer || answer.nextToken; ) {
    answer = await get(target(route, [arn], { maxResults: 100, after: known.at(-1)?.number || 0 }));
    const last = known.at(-1)?.number || 0; // another load may have finished meanwhile
    known.push(...answer.events.filter((/** @type {any} */ e) => e.number > last));
    known.splice(0, known.length - 1000);
  }
  return known;
}

/** @param {import("../main.js").Context} ctx */
const load = async (ctx) => ({ events: await loadEvents("/klamm/v1/clusters/{}/events", ctx.arn, (ctx.ui.events ||= [])) });

/** @param {any} e */
export const eventEntry = (e) => h("li", { key: e.number, class: tone(e.type) }, h("div", null, h("div.row", null, h("strong", null, words(e.type)), h("span.quiet.small", null, when(e.time))), h("p", null, e.message),
  e.whatToDo && h("p.small", null, `Recommended action: ${e.whatToDo}`), e.by && h("p.small.quiet", null, `by ${e.by.replace(/^.*?:(user|assumed-role)/, "$1")} from ${e.from}`)));

/** @type {import("../main.js").Screen} */
export const events = {
  title: (ctx) => `Events of ${ctx.name}`, label: "Events", calls: 1, load,
  view: (ctx) => {
    const search = (ctx.ui.words || "").toLowerCase();
    const found = ctx.data.events.filter((/** @type {any} */ e) => !search || `${e.type} ${e.message} ${e.by || ""}`.toLowerCase().includes(search)).reverse();
    return [
      h("div.row.apart", null, h("h1", null, "Events"), h("input.search", { type: "search", "aria-label": "Search events", placeholder: "Search  ( / )", oninput: (/** @type {any} */ e) => { ctx.ui.words = e.target.value; ctx.redraw(); } })),
      card(many(found.length, "event"), found.length ? h("ol.line", null, found.slice(0, SHOWN).map(eventEntry)) : h("p.empty", null, "No events match your search."), { key: "events" }),
      found.length > SHOWN && h("p.quiet", null, `Showing the latest ${SHOWN} events.`),
      asCommands({ klamm: `klamm events ${ctx.name} --follow` }, ctx),
    ];
  },
};
