// @ts-check
/** express - what differs for Express brokers: they have no volume size, and they rebalance by themselves. */
import { begin } from "./act.js";
import { target } from "./api.js";
import { h } from "./dom.js";
import { duration } from "./format.js";
import { badge, card } from "./ui.js";

/** @param {string} type an instance type */
export const isExpress = (type) => type.startsWith("express.");

/** @param {any} provisioned @returns {[string, string, string]} for `facts` */
export function storageFact({ brokerNodeGroupInfo: group, storageMode }) {
  if (isExpress(group.instanceType)) return ["Storage", "Object store", "disks are a cache"];
  return ["Storage", `${group.storageInfo?.ebsStorageInfo?.volumeSize} GiB`, storageMode === "TIERED" ? "per broker, and tiered storage" : "per broker"];
}

/** One fact for Express brokers, otherwise none. @param {any} provisioned @param {any} [health] of KlammListHealth @returns {[string, string, string?][]} */
export function restorePointFacts(provisioned, health) {
  const age = health?.tieredStorage?.restorePointAgeSeconds;
  if (!isExpress(provisioned.brokerNodeGroupInfo.instanceType)) return [];
  return [["Newest restore point", typeof age === "number" ? `${duration(age * 1000)} old` : "unknown"]];
}

/** @param {import("./main.js").Context} ctx @param {any} cluster @param {boolean} pauses */
function setRebalancing(ctx, cluster, pauses) {
  const status = pauses ? "PAUSED" : "ACTIVE", verb = `${pauses ? "Pause" : "Resume"} automatic rebalancing`;
  begin({ title: `${verb} of ${ctx.name}`, verb,
    fields: () => [h("p", null, pauses ? "Existing partitions will not be moved to brokers that you add." : "Partitions will be rebalanced now, and whenever you add brokers.")],
    wish: () => ({ method: "PUT", target: target("/v1/clusters/{}/rebalancing", [ctx.arn]), body: { currentVersion: cluster.currentVersion, rebalancing: { status } } }),
    command: () => `klamm cluster balancing ${ctx.name} ${status}`, done: ctx.reload });
}

/** Nothing for Standard brokers. @param {import("./main.js").Context} ctx @param {any} cluster */
export function rebalancingCard(ctx, cluster) {
  const status = cluster.provisioned.rebalancing?.status, isActive = status === "ACTIVE";
  return status && card("Automatic rebalancing", badge(isActive ? "good" : "warn", status.toLowerCase()), { key: "rebalancing",
    actions: ctx.may("UpdateRebalancing") && cluster.state === "ACTIVE" && h("button.tiny", { type: "button", onclick: () => setRebalancing(ctx, cluster, isActive) }, isActive ? "Pause" : "Resume") });
}
