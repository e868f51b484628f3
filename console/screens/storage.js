// @ts-check
/** storage - how full the volumes are, when they will be, and what is done about it. */
import { begin } from "../act.js";
import { get, target } from "../api.js";
import { h } from "../dom.js";
import { isExpress, storageFact } from "../express.js";
import { bytes, daysToFull, percent } from "../format.js";
import { historyChart, loadHistory, rangePicker } from "../history.js";
import { clusterPlots } from "../plots.js";
import { remoteFact } from "../topic_usage.js";
import { asCommands, badge, bar, card, facts, field, note, table } from "../ui.js";

const LEAST_GIB = 10;

/** The tone and text of each `throughputLimit.state`. @type {Record<string, [string, string]>} */
const LIMIT_STATES = { ENFORCED: ["good", "enforced"], PARTIAL: ["warn", "partly enforced"], NOT_ENFORCED: ["bad", "not enforced"], UNKNOWN: ["warn", "unknown"] };

/** @param {any} broker */
function showLimit({ throughputLimit: limit }) {
  return limit ? [badge(...(LIMIT_STATES[limit.state] || LIMIT_STATES.UNKNOWN)), limit.reason && h("div", null, h("small", null, limit.reason))] : "–";
}

/** @param {import("../main.js").Context} ctx */
function grow(ctx) {
  const now = ctx.data.storage.volumeSizeGB;
  begin({ title: `Increase the storage of ${ctx.name}`, verb: "Increase storage",
    fields: () => [field("Storage per broker (GiB)", { name: "gib", type: "number", min: now + LEAST_GIB, value: String(now + Math.max(LEAST_GIB, Math.ceil(now / 5))), required: true, autofocus: true }, `Currently ${now} GiB. Brokers keep running during the change. You cannot reduce storage later.`)],
    wish: (f) => ({ method: "PUT", target: target("/v1/clusters/{}/nodes/storage", [ctx.arn]),
      body: { currentVersion: ctx.data.cluster.currentVersion, targetBrokerEBSVolumeInfo: [{ kafkaBrokerNodeId: "ALL", volumeSizeGB: Number(f.get("gib")) }] } }),
    command: (f) => `klamm cluster grow ${ctx.name} --volume-gib ${f.get("gib")}`, done: ctx.reload });
}

/** @param {import("../main.js").Context} ctx */
function enableTiering(ctx) {
  begin({ title: `Enable tiered storage for ${ctx.name}`, verb: "Enable tiered storage",
    fields: () => [h("p", null, "Topics with ", h("code", null, "remote.storage.enable=true"), " will keep their older records in the object store. The brokers restart one at a time. You cannot undo this change.")],
    wish: () => ({ method: "PUT", target: target("/v1/clusters/{}/storage", [ctx.arn]), body: { currentVersion: ctx.data.cluster.currentVersion, storageMode: "TIERED" } }),
    command: () => `klamm cluster tier ${ctx.name}`, done: ctx.reload });
}

/** @type {import("../main.js").Screen} */
export const storage = {
  title: (ctx) => `Storage of ${ctx.name}`, label: "Storage", calls: 2,
  load: async (ctx) => {
    const { arn } = ctx;
    loadHistory(ctx, [clusterPlots(null).disk]);
    const [s, c] = await Promise.all([get(target("/klamm/v1/clusters/{}/storage", [arn])), get(target("/api/v2/clusters/{}", [arn]))]);
    return { storage: s, cluster: c.clusterInfo, busy: c.clusterInfo.state !== "ACTIVE" };
  },
  view: (ctx) => {
    const { storage: s, cluster } = ctx.data, a = s.autoScaling, p = cluster.provisioned, hasVolumes = !isExpress(p.brokerNodeGroupInfo.instanceType);
    const used = s.brokers.reduce((/** @type {number} */ n, /** @type {any} */ b) => n + (b.usedBytes || 0), 0), total = s.brokers.reduce((/** @type {number} */ n, /** @type {any} */ b) => n + (b.totalBytes || 0), 0);
    const share = total ? `${percent((100 * used) / total)} of ${bytes(total)}` : "";
    return [
      h("div.row.apart", null, h("h1", null, "Storage"), hasVolumes && cluster.state === "ACTIVE" && h("div.row", null,
        ctx.may("UpdateStorage") && !cluster.serverless && p.storageMode !== "TIERED" && h("button", { type: "button", onclick: () => enableTiering(ctx) }, "Enable tiered storage"),
        ctx.may("UpdateBrokerStorage") && h("button", { type: "button", onclick: () => grow(ctx) }, "Increase storage"))),
      h("section.card", { key: "facts" }, h("div.body", null, facts(!hasVolumes ? [storageFact(p), ["On disk", bytes(used), share], remoteFact(s.remoteBytes)] : [["Storage per broker", `${s.volumeSizeGB} GiB`], ["Total used", bytes(used), share],
        ["Storage mode", p.storageMode === "TIERED" ? "tiered" : "local"], ...(p.storageMode === "TIERED" ? [remoteFact(s.remoteBytes)] : []),
        ["Auto scaling", a ? `at ${a.targetUtilization} % used` : "off", a ? `${a.minCapacity} to ${a.maxCapacity} GiB` : "enable with klamm cluster autoscale"],
        ["Provisioned throughput", s.volumeThroughput ? `${s.volumeThroughput} MiB/s` : "off", s.volumeThroughput ? "per broker" : "enable with klamm cluster throughput"]]))),
      a?.notGrownBecause && note("warn", `Auto scaling cannot increase the storage: ${a.notGrownBecause}`),
      card("Volumes", table([{ name: "Broker", of: (b) => `Broker ${b.brokerId}` }, { name: "Node", of: (b) => b.node },
        { name: "Usage", wide: true, of: (b) => (b.totalBytes ? bar(b.utilization, `Volume of broker ${b.brokerId}`) : "no data yet") },
        { name: "Used", number: true, of: (b) => (b.totalBytes ? `${bytes(b.usedBytes)} of ${bytes(b.totalBytes)}` : "–") }, { name: "Utilization", number: true, of: (b) => percent(b.utilization) }, { name: "Forecast", of: (b) => (b.totalBytes ? daysToFull(b.daysToFull) : "–") },
        ...(s.brokers.some((/** @type {any} */ b) => b.throughputLimit) ? [{ name: "Throughput limit", of: showLimit }] : [])],
      s.brokers, { key: (b) => b.brokerId, empty: "No brokers have started yet.", label: "Volumes" }), { flush: true }),
      h("div.row.apart", { key: "range" }, h("h2", null, "Metrics"), rangePicker(ctx)),
      historyChart(ctx, clusterPlots(null).disk),
      asCommands(!hasVolumes ? { klamm: `klamm storage ${ctx.name}` } : { klamm: `klamm storage ${ctx.name}\nklamm cluster autoscale ${ctx.name} --target 60 --max-gib 1000`,
        aws: `aws application-autoscaling describe-scaling-policies --service-namespace kafka --resource-id ${ctx.arn}`,
        Terraform: ['resource "klamm_storage_autoscaling" "this" {', `  cluster_arn         = "${ctx.arn}"`, `  target_utilization  = ${a?.targetUtilization || 60}`, `  max_volume_size_gib = ${a?.maxCapacity || 1000}`, "}"].join("\n") }, ctx),
    ];
  },
};
