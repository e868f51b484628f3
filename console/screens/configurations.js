// @ts-check
/** configurations - named texts of server.properties, in revisions that never change; made with the plan before the deed. */
import { begin } from "../act.js";
import { all, get, target } from "../api.js";
import { h } from "../dom.js";
import { many } from "../format.js";
import { quoted, slug, toBase64, value } from "../text.js";
import { asCommands, card, field, table, when } from "../ui.js";

/** @param {string} name */
export const configurationHref = (name) => `#/configurations/${encodeURIComponent(name)}`;

/** The text of a revision. @param {string} arn @param {number} revision */
export const revisionOf = (arn, revision) => get(target("/v1/configurations/{}/revisions/{}", [arn, String(revision)]));

/** Those of `clusters` that run with it. @param {any[]} clusters @param {any} configuration */
export const usersOf = (clusters, configuration) => clusters.filter((c) => c.provisioned?.currentBrokerSoftwareInfo?.configurationArn === configuration.arn);

/** @param {string} text */
export const propertiesField = (text) => field("Properties", { name: "properties", rows: 12, value: text, required: true, placeholder: "log.retention.hours=72" }, "One NAME=VALUE pair per line, as in Kafka's server.properties.");

/** @param {import("../main.js").Context} ctx */
function create(ctx) {
  begin({ title: "Create a configuration", verb: "Create configuration",
    fields: () => [field("Name", { name: "name", required: true, pattern: "[0-9A-Za-z][0-9A-Za-z\\-]*", autofocus: true }, "Letters, digits and hyphens."), field("Description", { name: "description" }), propertiesField("")],
    wish: (f) => ({ method: "POST", target: "/v1/configurations", body: { name: value(f, "name"), description: value(f, "description"), serverProperties: toBase64(String(f.get("properties"))) } }),
    command: (f) => `klamm config create ${quoted(value(f, "name"))} --file server.properties`, done: ctx.reload });
}

/** @type {import("../main.js").Screen} */
export const configurations = {
  title: () => "Configurations", label: "Configurations", calls: 2,
  load: async () => {
    const [found, clusters] = await Promise.all([all("/v1/configurations", "configurations"), all("/api/v2/clusters", "clusterInfoList")]);
    return { found, clusters };
  },
  view: (ctx) => {
    const { found, clusters } = ctx.data, name = found[0]?.name || "orders";
    return [
      h("div.row.apart", null, h("div", null, h("h1", null, "Configurations"), h("p.quiet", null, "Broker properties that override the defaults.")), ctx.may("CreateConfiguration") && h("button.main", { type: "button", onclick: () => create(ctx) }, "Create configuration")),
      card(many(found.length, "configuration"), table([
        { name: "Name", of: (c) => h("a", { href: configurationHref(c.name) }, c.name) }, { name: "Description", wide: true, of: (c) => c.latestRevision.description || c.description || "–" },
        { name: "Revisions", number: true, of: (c) => c.latestRevision.revision }, { name: "Last updated", of: (c) => when(c.latestRevision.creationTime) }, { name: "Clusters", number: true, of: (c) => usersOf(clusters, c).length }],
      found, { key: (c) => c.arn, empty: "No configurations. All brokers use klamm's defaults.", label: "Configurations" }), { flush: true, key: "list" }),
      asCommands({ klamm: "klamm config list", aws: "aws kafka list-configurations",
        Terraform: [`resource "klamm_configuration" "${slug(name)}" {`, `  name       = "${name}"`, '  properties = { "log.retention.hours" = "72" }', "}"].join("\n") }, ctx),
    ];
  },
};
