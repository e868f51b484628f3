// @ts-check
/** records - a look at what a topic holds: asked for by a click alone, never again and again. */
import { get, target } from "./api.js";
import { h } from "./dom.js";
import { bytes, moment } from "./format.js";
import { card, note } from "./ui.js";

const MOST = 50;

/** @param {any} value */
const print = (value) => (value === null || value === undefined ? "null" : typeof value === "string" ? value : JSON.stringify(value, null, 2));

/** @param {any} r */
const record = (r) => h("li", { key: `${r.partition}-${r.offset}` }, h("details", null,
  h("summary", null, h("span.quiet.small", null, `${r.partition} · ${r.offset} · `, moment(new Date(r.timestamp).toISOString())), h("code.peek", null, r.key === null ? "" : h("b", null, `${print(r.key)} `), print(r.value).slice(0, 300))),
  h("dl.list", null, h("dt", null, "Key"), h("dd", null, h("pre.code", { tabindex: "0" }, print(r.key))), h("dt", null, "Value"), h("dd", null, h("pre.code", { tabindex: "0" }, print(r.value)), r.valueBytes && h("small.quiet", null, `Truncated. The full value is ${bytes(r.valueBytes)}.`)),
    r.headers.map((/** @type {any} */ x, /** @type {number} */ i) => [h("dt", { key: `n${i}` }, x.key), h("dd", { key: `v${i}` }, h("span.mono", null, print(x.value)))]))));

/** @param {import("./main.js").Context} ctx @param {string} topic @param {number} partitions */
export function recordsCard(ctx, topic, partitions) {
  const look = ctx.ui.look || (ctx.ui.look = {});
  /** @param {SubmitEvent} e */
  const submit = async (e) => {
    e.preventDefault();
    const f = new FormData(/** @type {HTMLFormElement} */ (e.target)), from = String(f.get("from"));
    Object.assign(look, { busy: true, refusal: undefined });
    ctx.redraw();
    try {
      look.records = (await get(target("/klamm/v1/clusters/{}/topics/{}/records", [ctx.arn, topic], { maxResults: MOST, format: String(f.get("format")), partition: String(f.get("partition")), position: from }))).records;
      if (from === "latest") look.records.sort((/** @type {any} */ a, /** @type {any} */ b) => b.timestamp - a.timestamp || b.offset - a.offset);
    } catch (x) {
      look.refusal = x.message;
    }
    look.busy = false;
    ctx.redraw();
  };
  const select = (/** @type {string} */ name, /** @type {string} */ label, /** @type {[string, string][]} */ options) =>
    h("select", { name, "aria-label": label }, options.map(([value, text]) => h("option", { value, key: value }, text)));
  return card("Records", h("div.stack", null, h("form.row", { onsubmit: submit, "aria-label": "Browse records" },
    select("from", "Position", [["latest", "Newest records"], ["earliest", "Oldest records"]]), select("partition", "Partition", [["", "All partitions"], ...Array.from({ length: Math.min(partitions, 1000) }, (_, i) => /** @type {[string, string]} */ ([String(i), `Partition ${i}`]))]),
    select("format", "Format", [["text", "Text"], ["json", "JSON"], ["hex", "Hex"]]), h("button", { disabled: look.busy }, look.busy ? "Fetching…" : "Fetch records")),
  look.refusal && note("", look.refusal),
  look.records?.length > 0 && h("p.hint", null, "Each row shows the partition, offset, timestamp, key and value. Click a row to expand it."),
  look.records && (look.records.length ? h("ol.records", null, look.records.map(record)) : h("p.empty", null, "No records found.")),
  h("p.hint", null, `Shows up to ${MOST} records. Each fetch is recorded in the cluster's events.`)), { key: "records" });
}
