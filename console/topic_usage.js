// @ts-check
/** topic_usage - the sizes and write rates of topics. The topic screens work without them. */
import { get, target } from "./api.js";
import { bytes, count } from "./format.js";
import { needsNewerAgents } from "./record_search.js";

const SAMPLE_MIN_MS = 2000, SAMPLE_MAX_MS = 60000;

/** Sets `usage.rate` from the growth of the end offsets since the screen's last refresh. @param {import("./main.js").Context} ctx @param {any} usage */
export function addRate(ctx, usage) {
  const samples = (ctx.ui.endOffsets ||= new Map()), before = samples.get(usage.topicName), now = performance.now();
  if (usage.endOffsetSum === null) return usage;
  if (before && now - before.time < SAMPLE_MIN_MS) return { ...usage, rate: before.rate };
  const grown = before && now - before.time < SAMPLE_MAX_MS ? Number(BigInt(usage.endOffsetSum) - BigInt(before.sum)) : -1;
  const rate = grown < 0 ? undefined : (grown * 1000) / (now - before.time);
  samples.set(usage.topicName, { sum: usage.endOffsetSum, time: now, rate });
  return { ...usage, rate };
}

/** @param {number | undefined} n */
export const recordRate = (n) => (n === undefined ? "–" : `${n && n < 10 ? n.toFixed(1) : count(Math.round(n))}/s`);

/** Why there are no figures. @param {any} e @param {string} permission */
export const usageFailure = (e, permission) => (e.forbidden ? `Sizes and offsets require the permission ${permission}.`
  : needsNewerAgents(e) ? "To see sizes and offsets, upgrade klamm-agent on the cluster's nodes." : `Sizes and offsets are not available. ${e.message}`);

/** The size of one copy of a topic or partition. Older brokers report only the local part. @param {any} [figures] */
export function totalSize(figures) {
  if (isKnown(figures?.totalSizeBytes)) return bytes(figures.totalSizeBytes);
  return isKnown(figures?.sizeBytes) ? `${bytes(figures.sizeBytes)} on disk` : "–";
}

/** @param {number | null} [n] the bytes in the object store @returns {[string, string, string]} for `facts` */
export const remoteFact = (n) => (isKnown(n) ? ["In the object store", bytes(n), "can also be on disk"] : ["In the object store", "unknown", ""]);

/** @param {unknown} n */
const isKnown = (n) => n !== undefined && n !== null;

/** Never throws. @param {import("./main.js").Context} ctx @param {string[]} names @returns {Promise<{usage: Map<string, any>, failure?: string}>} */
export async function loadUsage(ctx, names) {
  const query = names.map((name) => `topicName=${encodeURIComponent(name)}`).join("&");
  try {
    const { topics } = names.length ? await get(`${target("/klamm/v1/clusters/{}/topic-usage", [ctx.arn])}?${query}`, { aside: true }) : { topics: [] };
    return { usage: new Map(topics.map((/** @type {any} */ t) => [t.topicName, addRate(ctx, t)])) };
  } catch (e) {
    return { usage: new Map(), failure: usageFailure(e, "klamm:ListTopicUsage") };
  }
}
