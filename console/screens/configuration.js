// @ts-check
/** configuration - one configuration: its revisions, the text of each, and who runs with it. */
import { begin } from "../act.js";
import { all, Refusal, target } from "../api.js";
import { h } from "../dom.js";
import { fromBase64, quoted, slug, toBase64, value } from "../text.js";
import { asCommands, badge, card, code, field, table, when } from "../ui.js";
import { propertiesField, revisionOf, usersOf } from "./configurations.js";

/** @param {import("../main.js").Context} ctx */
async function load(ctx) {
  const c = (await all("/v1/configurations", "configurations")).find((one) => one.name === ctx.params[0]);
  if (!c) throw new Refusal(404, "NotFoundException", `Configuration ${ctx.params[0]} was not found.`);
  const revision = ctx.ui.revision || c.latestRevision.revision;
  const [revisions, shown, clusters] = await Promise.all([all(target("/v1/configurations/{}/revisions", [c.arn]), "revisions"), revisionOf(c.arn, revision), all("/api/v2/clusters", "clusterInfoList")]);
  return { c, revision, text: fromBase64(shown.serverProperties), revisions: revisions.sort((/** @type {any} */ a, /** @type {any} */ b) => b.revision - a.revision), users: usersOf(clusters, c) };
}

/** @param {import("../main.js").Context} ctx */
function revise(ctx) {
  const { c, text } = ctx.data;
  begin({ title: `Create a revision of ${c.name}`, verb: "Create revision",
    fields: () => [field("Description", { name: "description", autofocus: true }, "Describe the changes in this revision."), propertiesField(text), h("p.hint", null, "Clusters keep their current revision until you apply the new one on their Settings page.")],
    wish: (f) => ({ method: "PUT", target: target("/v1/configurations/{}", [c.arn]), body: { description: value(f, "description"), serverProperties: toBase64(String(f.get("properties"))) } }),
    command: () => `klamm config update ${quoted(c.name)} --file server.properties`, done: () => { ctx.ui.revision = undefined; return ctx.reload(); } });
}

/** @param {import("../main.js").Context} ctx */
function remove(ctx) {
  const { c } = ctx.data;
  begin({ title: `Delete configuration ${c.name}`, verb: "Delete configuration", danger: true, fields: () => [h("p", null, "This deletes the configuration and all of its revisions.")],
    wish: () => ({ method: "DELETE", target: target("/v1/configurations/{}", [c.arn]) }), command: () => `klamm config delete ${quoted(c.name)}`, done: () => { location.hash = "#/configurations"; } });
}

/** @type {import("../main.js").Screen} */
export const configuration = {
  title: (ctx) => ctx.params[0], calls: 4, load,
  view: (ctx) => {
    const { c, revision, text, revisions, users } = ctx.data;
    const choose = (/** @type {number} */ n) => { ctx.ui.revision = n; ctx.reload(); };
    return [
      h("div.row.apart", null, h("div", null, h("a.small", { href: "#/configurations" }, "Configurations"), h("h1", null, c.name)),
        h("div.row", null, ctx.may("UpdateConfiguration") && h("button", { type: "button", onclick: () => revise(ctx) }, "New revision"), ctx.may("DeleteConfiguration") && !users.length && h("button.danger", { type: "button", onclick: () => remove(ctx) }, "Delete"))),
      h("div.halves.loose", { key: "halves" },
        card(`Revision ${revision}`, code(text.trim() || "# empty", `properties of revision ${revision}`), { key: "text" }),
        h("div.stack", null,
          card("Revisions", table([{ name: "Revision", of: (r) => h("button.tiny", { type: "button", "aria-pressed": String(r.revision === revision), onclick: () => choose(r.revision) }, `Revision ${r.revision}`) },
            { name: "Description", wide: true, of: (r) => r.description || "–" }, { name: "Created", of: (r) => when(r.creationTime) }], revisions, { key: (r) => r.revision, empty: "", label: "Revisions" }), { flush: true, key: "revisions" }),
          card("Clusters using this configuration", table([{ name: "Cluster", wide: true, of: (u) => h("a", { href: `#/clusters/${encodeURIComponent(u.clusterName)}/settings` }, u.clusterName) },
            { name: "Revision", of: (u) => { const has = u.provisioned.currentBrokerSoftwareInfo.configurationRevision; return [String(has), " ", has < c.latestRevision.revision && badge("", "newer revision available")]; } }],
          users, { key: (u) => u.clusterArn, empty: "No clusters use this configuration.", label: "Clusters" }), { flush: true, key: "users" }))),
      asCommands({ klamm: `klamm config describe ${quoted(c.name)} --revision ${revision}\nklamm config revisions ${quoted(c.name)}`, aws: `aws kafka describe-configuration-revision --arn ${c.arn} --revision ${revision}`,
        Terraform: [`resource "klamm_configuration" "${slug(c.name)}" {`, `  name = "${c.name}"`, "  properties = {", ...text.split("\n").map((/** @type {string} */ l) => /^\s*([^#!\s=:]+)\s*[=:]\s*(.*?)\s*$/.exec(l)).filter(Boolean).map((/** @type {any} */ m) => `    ${JSON.stringify(m[1])} = ${JSON.stringify(m[2])}`), "  }", "}"].join("\n") }, ctx),
    ];
  },
};
