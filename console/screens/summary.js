// @ts-check
/** summary - one cluster: is it well, what happens to it now, how do clients reach it? */
import { begin } from "../act.js";
import { alarmHref, listAlarms } from "../alarms.js";
import { get, regionName, target } from "../api.js";
import { connectionBox } from "../connect.js";
import { h } from "../dom.js";
import { encryptionBadge, encryptionOf } from "../encryption.js";
import { exposureNote } from "../exposure.js";
import { isExpress, restorePointFacts, storageFact } from "../express.js";
import { figuresOf } from "../figures.js";
import { firewallFact, firewallNote, firewallOf } from "../firewall.js";
import { many } from "../format.js";
import { historyChart, loadHistory, rangePicker } from "../history.js";
import { clusterPlots } from "../plots.js";
import { slug } from "../text.js";
import { asCommands, card, facts, field, note, one, stateBadge, when } from "../ui.js";
import { healthLine } from "../health.js";
import { runningOperation } from "./operations.js";

/** @param {any} e */
const orNothing = (e) => ({ refusal: e });

/** @param {import("../main.js").Context} ctx */
async function load(ctx) {
  const { arn } = ctx;
  loadHistory(ctx, plotsOf(null));
  const [description, bootstrap, operations, health, figures, firewall, atRest, firing] = await Promise.all([
    get(target("/api/v2/clusters/{}", [arn])), get(target("/v1/clusters/{}/bootstrap-brokers", [arn])).catch(orNothing),
    get(target("/v1/clusters/{}/operations", [arn], { maxResults: 5 })).catch(orNothing),
    get(target("/klamm/v1/health", [], { clusterArn: arn })).catch(orNothing), figuresOf(arn).catch(() => null), firewallOf(arn), encryptionOf(arn),
    listAlarms(ctx.name, "ALARM").then(({ alarms }) => alarms, () => [])]);
  const cluster = description.clusterInfo, operation = operations.clusterOperationInfoList?.[0];
  const running = operation && !operation.endTime ? operation : null;
  return { cluster, bootstrap, running, health: health.clusters?.[0], figures, firewall, atRest, firing, busy: Boolean(running) || cluster.state !== "ACTIVE" };
}

/** @param {import("../main.js").Context} ctx */
function scale(ctx) {
  const c = ctx.data.cluster, zones = c.provisioned.brokerNodeGroupInfo.clientSubnets.length, now = c.provisioned.numberOfBrokerNodes;
  const wanted = (/** @type {FormData} */ f) => Number(f.get("brokers"));
  begin({ title: `Change the number of brokers of ${c.clusterName}`, verb: "Apply changes",
    fields: () => [field("Brokers", { name: "brokers", type: "number", min: zones, step: zones, value: String(now + zones), required: true, autofocus: true },
      `Currently ${many(now, "broker")}. Must be a multiple of the number of zones (${zones}). Before a broker is removed, its partitions move to other brokers.`)],
    wish: (f) => ({ method: "PUT", target: target("/v1/clusters/{}/nodes/count", [ctx.arn]), body: { currentVersion: c.currentVersion, targetNumberOfBrokerNodes: wanted(f) } }),
    command: (f) => `klamm cluster scale ${c.clusterName} --brokers ${wanted(f)}`, done: ctx.reload });
}

/** @param {import("../main.js").Context} ctx */
function remove(ctx) {
  const name = ctx.name;
  begin({ title: `Delete cluster ${name}`, verb: "Delete cluster", danger: true,
    fields: () => [field(`Type ${name} to confirm`, { name: "name", required: true, pattern: name.replace(/[^\w-]/g, "\\$&"), autofocus: true }, "This permanently deletes the cluster with all of its topics and records.")],
    wish: () => ({ method: "DELETE", target: target("/v1/clusters/{}", [ctx.arn]) }), command: () => `klamm cluster delete ${name}`,
    done: () => { document.dispatchEvent(new Event("clusters-changed")); location.hash = "#/"; } });
}

/** @param {any} c */
function serverlessResource(c) {
  return [`resource "aws_msk_serverless_cluster" "${slug(c.clusterName)}" {`, `  cluster_name = "${c.clusterName}"`,
    ...c.serverless.vpcConfigs.flatMap((/** @type {any} */ v) => ["  vpc_config {", `    subnet_ids         = ${JSON.stringify(v.subnetIds)}`, `    security_group_ids = ${JSON.stringify(v.securityGroupIds)}`, "  }"]),
    "  client_authentication {", "    sasl {", "      iam {", "        enabled = true", "      }", "    }", "  }", "}",
    "", `# terraform import aws_msk_serverless_cluster.${slug(c.clusterName)} ${c.clusterArn}`].join("\n");
}

/** @param {any} c */
function commands(c) {
  const p = c.provisioned, g = p.brokerNodeGroupInfo;
  return {
    klamm: `klamm cluster describe ${c.clusterName}\nklamm bootstrap ${c.clusterName}\nklamm storage ${c.clusterName}`,
    aws: `aws kafka describe-cluster-v2 --cluster-arn ${c.clusterArn}\naws kafka get-bootstrap-brokers --cluster-arn ${c.clusterArn}`,
    Terraform: c.serverless ? serverlessResource(c) : [`resource "aws_msk_cluster" "${slug(c.clusterName)}" {`, `  cluster_name           = "${c.clusterName}"`, `  kafka_version          = "${p.currentBrokerSoftwareInfo.kafkaVersion}"`,
      `  number_of_broker_nodes = ${p.numberOfBrokerNodes}`, "  broker_node_group_info {", `    instance_type   = "${g.instanceType}"`, `    client_subnets  = ${JSON.stringify(g.clientSubnets)}`,
      `    security_groups = ${JSON.stringify(g.securityGroups || [])}`,
      ...(isExpress(g.instanceType) ? [] : ["    storage_info {", "      ebs_storage_info {", `        volume_size = ${g.storageInfo?.ebsStorageInfo?.volumeSize}`, "      }", "    }"]), "  }",
      ...(p.storageMode === "TIERED" && !isExpress(g.instanceType) ? ['  storage_mode = "TIERED"'] : []),
      ...(p.rebalancing ? ["  rebalancing {", `    status = "${p.rebalancing.status}"`, "  }"] : []), "}",
      "", `# terraform import aws_msk_cluster.${slug(c.clusterName)} ${c.clusterArn}`].join("\n"),
  };
}

/** @type {Record<string, string>} */
const encryption = { TLS: "TLS only", TLS_PLAINTEXT: "TLS and plaintext", PLAINTEXT: "none" };

/** @param {import("../figures.js").Figures | null} figures */
function plotsOf(figures) {
  const { throughput, messages, offsetLag, produceLatency } = clusterPlots(figures);
  return [throughput, messages, offsetLag, produceLatency];
}

/** @type {import("../main.js").Screen} */
export const summary = {
  title: (ctx) => ctx.name, label: "Summary", calls: 9, load,
  view: (ctx) => {
    const { cluster: c, bootstrap, running, health, figures, firing } = ctx.data, p = c.provisioned, tags = Object.entries(c.tags || {});
    const zones = p.brokerNodeGroupInfo.zoneIds?.length || p.brokerNodeGroupInfo.clientSubnets.length;
    return [
      h("div.row.apart", null, h("div.row", null, h("h1", null, c.clusterName), stateBadge(c.state)),
        h("div.row", null, ctx.may("UpdateBrokerCount") && !c.klammAutoscaling && c.state === "ACTIVE" && h("button", { type: "button", onclick: () => scale(ctx) }, "Edit broker count"),
          ctx.may("DeleteCluster") && h("button.danger", { type: "button", onclick: () => remove(ctx) }, "Delete"))),
      firing.length > 0 && note("bad", `${many(firing.length, "alarm is", "alarms are")} firing: `,
        firing.slice(0, 5).map((/** @type {any} */ a, /** @type {number} */ i) => [i > 0 && ", ", h("a", { href: alarmHref(ctx, a.AlarmName) }, a.AlarmName)]), firing.length > 5 && ", and others"),
      exposureNote(p),
      firewallNote(ctx.data.firewall),
      h("section.card", { key: "health", "aria-label": "Health" }, h("div.body.stack", null, health && healthLine(health),
        facts([["Brokers", p.numberOfBrokerNodes, `${p.brokerNodeGroupInfo.instanceType.replace("kafka.", "")} in ${many(zones, "zone")}${c.klammAutoscaling ? `, scales from ${c.klammAutoscaling.minBrokers} to ${c.klammAutoscaling.maxBrokers}` : ""}`], ["Kafka version", p.currentBrokerSoftwareInfo.kafkaVersion], storageFact(p), ...restorePointFacts(p, health),
          ["Encryption", encryption[p.encryptionInfo?.encryptionInTransit?.clientBroker] || "–"], ["Data at rest", encryptionBadge(ctx.data.atRest.state)], firewallFact(ctx.data.firewall), ["Created", when(c.creationTime)]]))),
      running && card("Operation in progress", runningOperation(running, ctx), { key: "running" }),
      h("div.row.apart", { key: "range" }, h("h2", null, "Metrics"), rangePicker(ctx)),
      h("div.charts", { key: "charts" }, plotsOf(figures).map((plot) => historyChart(ctx, plot))),
      card("Connect", bootstrap.refusal ? h("p.quiet", null, bootstrap.refusal.message) : connectionBox(bootstrap, c.clusterName, regionName(), ctx), { key: "connect" }),
      card("ARN and tags", h("div.stack", null, one(c.clusterArn, "ARN"), tags.length > 0 && h("dl.list", null, tags.map(([k, v]) => [h("dt", null, k), h("dd", null, /** @type {string} */ (v))]))), { key: "about" }),
      asCommands(commands(c), ctx),
    ];
  },
};
