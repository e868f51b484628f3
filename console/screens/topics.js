// @ts-check
/** topics - page by page; created with the plan before the deed. */
import { begin } from "../act.js";
import { get, target } from "../api.js";
import { h } from "../dom.js";
import { count } from "../format.js";
import { pager, pageToken, searchBox } from "../paging.js";
import { quoted, slug, toBase64, value } from "../text.js";
import { loadUsage, recordRate, totalSize } from "../topic_usage.js";
import { asCommands, badge, card, field, table } from "../ui.js";

/** @param {import("../main.js").Context} ctx */
function create(ctx) {
  begin({ title: `Create a topic in ${ctx.name}`, verb: "Create topic",
    fields: () => [
      field("Name", { name: "name", required: true, maxlength: 249, pattern: "[A-Za-z0-9._\\-]+", autofocus: true }, "Letters, digits, dots, underscores and hyphens."),
      h("div.pair", null, field("Partitions", { name: "partitions", type: "number", min: 1, value: "6", required: true }, "Limits how many consumers in a group can read in parallel. You can add partitions later, but not remove them."),
        field("Replication factor", { name: "replicas", type: "number", min: 1, value: "3", required: true }, "The number of copies of each partition, each on a different broker.")),
      field("Configuration", { name: "configs", rows: 4, placeholder: "retention.ms=604800000" }, "One NAME=VALUE pair per line. Leave empty to use the cluster's defaults.")],
    wish: (f) => ({ method: "POST", target: target("/v1/clusters/{}/topics", [ctx.arn]), body: { topicName: value(f, "name"), partitionCount: Number(f.get("partitions")),
      replicationFactor: Number(f.get("replicas")), ...(value(f, "configs") ? { configs: toBase64(value(f, "configs")) } : {}) } }),
    command: (f) => [`klamm topic create ${quoted(ctx.name)} ${quoted(value(f, "name"))} --partitions ${f.get("partitions")} --replicas ${f.get("replicas")}`,
      ...value(f, "configs").split("\n").filter(Boolean).map((c) => `--config ${quoted(c.trim())}`)].join(" "),
    done: ctx.reload });
}

/** @param {import("../main.js").Context} ctx @param {string} topic */
export const topicHref = (ctx, topic) => `#/clusters/${encodeURIComponent(ctx.name)}/topics/${encodeURIComponent(topic)}`;

/** @param {import("../main.js").Context} ctx */
async function load(ctx) {
  const page = await get(target("/v1/clusters/{}/topics", [ctx.arn], { maxResults: 50, topicNameFilter: ctx.ui.search, nextToken: pageToken(ctx) }));
  const { usage, failure } = await loadUsage(ctx, page.topics.map((/** @type {any} */ t) => t.topicName));
  return { ...page, failure, topics: page.topics.map((/** @type {any} */ t) => ({ ...usage.get(t.topicName), ...t })) };
}

/** @type {import("../main.js").Screen} */
export const topics = {
  title: (ctx) => `Topics of ${ctx.name}`, label: "Topics", calls: 2, load,
  view: (ctx) => [
    h("div.row.apart", null, h("h1", null, "Topics"), h("div.row.topic-tools", null, searchBox(ctx, "Filter by prefix"),
      ctx.may("CreateTopic") && h("button.main", { type: "button", onclick: () => create(ctx) }, "Create topic"))),
    card(ctx.ui.search ? `Topics starting with “${ctx.ui.search}”` : "Topics", table([
      { name: "Topic", wide: true, of: (t) => h("a", { href: topicHref(ctx, t.topicName) }, t.topicName) },
      { name: "Size", number: true, of: totalSize }, { name: "Records (at most)", number: true, of: (t) => count(t.offsetCount) },
      { name: "Write rate", number: true, of: (t) => recordRate(t.rate) },
      { name: "Partitions", number: true, of: (t) => count(t.partitionCount) }, { name: "Replication factor", number: true, of: (t) => t.replicationFactor },
      { name: "Replicas", of: (t) => (t.outOfSyncReplicaCount ? badge("warn", `${count(t.outOfSyncReplicaCount)} out of sync`) : badge("good", "all in sync")) }],
    ctx.data.topics, { key: (t) => t.topicName, empty: ctx.ui.search ? "No topics match this prefix." : "No topics.", label: "Topics" }), { flush: true, key: "topics" }),
    ctx.data.failure && h("p.hint", { key: "failure" }, ctx.data.failure),
    pager(ctx, ctx.data.nextToken, "topics"),
    asCommands({ klamm: `klamm topic list ${ctx.name}`, aws: `aws kafka list-topics --cluster-arn ${ctx.arn}`,
      Terraform: [`resource "aws_msk_topic" "orders" {`, `  cluster_arn        = aws_msk_cluster.${slug(ctx.name)}.arn`, '  name               = "orders"', "  partition_count    = 6", "  replication_factor = 3", "}"].join("\n") }, ctx),
  ],
};
