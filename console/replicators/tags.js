// @ts-check
/** tags - the tags of a replicator, and the dialogs that set and remove one. */
import { begin } from "../act.js";
import { target } from "../api.js";
import { h } from "../dom.js";
import { value } from "../text.js";
import { card, field, table } from "../ui.js";

/** @param {import("../main.js").Context} ctx @param {string} arn */
function setTag(ctx, arn) {
  begin({ title: "Set a tag", verb: "Set tag", planless: true,
    fields: () => [field("Key", { name: "key", required: true, autofocus: true }, "An existing tag with this key is replaced."), field("Value", { name: "value" })],
    wish: (f) => ({ method: "POST", target: target("/v1/tags/{}", [arn]), body: { tags: { [value(f, "key")]: value(f, "value") } } }), done: ctx.reload });
}

/** @param {import("../main.js").Context} ctx @param {string} arn @param {string} key */
function removeTag(ctx, arn, key) {
  begin({ title: "Remove a tag", verb: "Remove tag", danger: true, planless: true,
    fields: () => h("p.wrap", null, "This removes the tag ", h("code", null, key), ". IAM policies with conditions on it may then grant different access."),
    wish: () => ({ method: "DELETE", target: target("/v1/tags/{}", [arn], { tagKeys: key }) }), done: ctx.reload });
}

/** @param {import("../main.js").Context} ctx @param {any} r @param {(operation: string) => boolean} may */
export const tagsCard = (ctx, r, may) => card("Tags", table([{ name: "Key", wide: true, of: ([key]) => key }, { name: "Value", wide: true, of: ([, text]) => text },
  { name: "", of: ([key]) => may("UntagResource") && h("button.tiny", { type: "button", "aria-label": `Remove tag ${key}`, onclick: () => removeTag(ctx, r.replicatorArn, key) }, "Remove") }],
Object.entries(r.tags || {}).sort(([a], [b]) => a.localeCompare(b)), { key: ([key]) => key, empty: "No tags.", label: "Tags" }),
{ flush: true, key: "tags", actions: may("TagResource") && h("button.tiny", { type: "button", onclick: () => setTag(ctx, r.replicatorArn) }, "Set tag") });
