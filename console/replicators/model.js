// @ts-check
/** model - routes of a replicator, and the parts of its description and status that several screens use. */
import { get, target } from "../api.js";
import { failureText } from "../cloudwatch.js";
import { h } from "../dom.js";
import { count, many } from "../format.js";
import { badge } from "../ui.js";

export const REPLICATORS = "/replication/v1/replicators";

/** @param {string} name */
export const replicatorHref = (name) => `#/replicators/${encodeURIComponent(name)}`;

/** A route of klamm's own API. @param {string} arn @param {string} part */
export const replicatorRoute = (arn, part) => target(`/klamm/v1/replicators/{}/${part}`, [arn]);

/** @param {any} r a description or an item of the list @returns {{flow: any, source: any, target: any}} */
export function findSides(r) {
  const [flow] = r.replicationInfoList || r.replicationInfoSummaryList, clusters = r.kafkaClusters || r.kafkaClustersSummary;
  const find = (/** @type {string} */ alias) => clusters.find((/** @type {any} */ c) => c.kafkaClusterAlias === alias);
  return { flow, source: find(flow.sourceKafkaClusterAlias), target: find(flow.targetKafkaClusterAlias) };
}

/** The members with which a request names both sides. @param {{source: any, target: any}} sides */
export const buildDirection = ({ source, target }) => ({
  sourceKafkaClusterArn: source.amazonMskCluster?.mskClusterArn, sourceKafkaClusterId: source.apacheKafkaCluster?.apacheKafkaClusterId,
  targetKafkaClusterArn: target.amazonMskCluster?.mskClusterArn, targetKafkaClusterId: target.apacheKafkaCluster?.apacheKafkaClusterId });

/** The cluster's name, or the first bootstrap broker of an external cluster. @param {any} side @returns {string} */
export const nameSide = (side) => side.amazonMskCluster?.mskClusterArn.split("/")[1] ?? side.apacheKafkaCluster.bootstrapBrokerString.split(",")[0];

/** @param {any} side */
export const linkSide = (side) => (side.amazonMskCluster ? h("a", { href: `#/clusters/${encodeURIComponent(nameSide(side))}` }, nameSide(side)) : nameSide(side));

/** The status has metrics and problems only if it is `fresh`. `failure` says why it could not be read. @param {string} arn @returns {Promise<any>} */
export async function loadStatus(arn) {
  try {
    return await get(replicatorRoute(arn, "status"));
  } catch (e) {
    if (e.status === 0 || e.keyIsOver) throw e;
    return { failure: failureText(e, "klamm:DescribeReplicatorStatus", "the replicator's status") };
  }
}

/** @param {any} value @param {(value: any) => string} [print] */
export const printKnown = (value, print = count) => (value === undefined || value === null ? "unknown" : print(value));

/** klammd can report a problem of its own in `stateInfo`, which the process does not count. @param {any} status */
export function problemsBadge(status) {
  if (status.problemCount) return badge("bad", many(status.problemCount, "problem"));
  if (status.stateInfo?.code) return badge("bad", "needs attention");
  return status.fresh ? badge("good", "no problems") : badge("", "unknown");
}

/** @param {any} r */
export const isChanging = (r) => /^(CREATING|UPDATING|DELETING)$/.test(r.replicatorState);
