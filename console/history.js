// @ts-check
/**
 * history - charts of a cluster's metric history, for the time range in the URL.
 *
 * A screen calls loadHistory() in its `load`, and rangePicker() and historyChart() in its `view`. All charts of a screen
 * share one GetMetricData request. A failure is shown in place of the charts and does not affect the rest of the screen.
 */
import { serverTime } from "./api.js";
import { chart, MAX_SERIES } from "./chart.js";
import { callCloudWatch, failureText } from "./cloudwatch.js";
import { h } from "./dom.js";
import { setQuery } from "./query.js";

/**
 * @typedef {import("./main.js").Context} Context
 * @typedef {import("./chart.js").Series} Series
 * @typedef {{
 *   name: string, metric: string, namespace?: string, dimensions?: Record<string, string>, stat?: string, each?: string[], sum?: boolean,
 * } | {name: string, queries: any[]}} Line
 *     The namespace defaults to AWS/Kafka and the statistic to Average; on a cluster's screen, "Cluster Name" is a dimension. `each` lists
 *     further dimensions whose values are searched for. Each match is one series, named by `name` with "{}" replaced by those
 *     values, unless `sum` adds them up. `queries` are passed to GetMetricData as they are, with IDs that are unique on the screen.
 * @typedef {{
 *   title: string, unit: import("./axis.js").Unit, lines: Line[], add?: boolean, threshold?: number, empty?: string, step?: number,
 *   recent?: {series: Series[], step: number},
 * }} Plot   add: series of the same name are added up; step: ms between points, if `queries` set their own period;
 *     recent: shown while the history is too short or unavailable
 */

const MINUTE_MS = 60000, RETENTION_MS = 15 * 1440 * MINUTE_MS, REFRESH_MS = 30000, NEW_REFRESH_MS = 5000, MAX_PAGES = 10, DEFAULT_RANGE = "1h";
/** The length of each range and of one of its points, in minutes. @type {Record<string, [number, number]>} */
const RANGES = { "15m": [15, 1], "1h": [60, 1], "3h": [180, 1], "12h": [720, 2], "1d": [1440, 5], "3d": [4320, 15], "7d": [10080, 30], "15d": [21600, 60] };

/** @param {Context} ctx */
function rangeOf(ctx) {
  const name = ctx.query.get("range") || "";
  return Object.hasOwn(RANGES, name) ? name : DEFAULT_RANGE;
}

/** @param {Context} ctx */
const rangeMs = (ctx) => RANGES[rangeOf(ctx)][0] * MINUTE_MS;

/** The age of the screen's cluster or replicator. @param {Context} ctx */
const ageOf = (ctx) => serverTime() - Date.parse((ctx.cluster || ctx.ui.replicator)?.creationTime);

/** Unless the user chose a range, a new cluster gets a shorter one, which its few points can fill. @param {Context} ctx */
const isShortened = (ctx) => !ctx.query.has("range") && ageOf(ctx) < rangeMs(ctx);

/** @param {Context} ctx */
export const rangePicker = (ctx) => h("div.row", { key: "range" }, isShortened(ctx) && h("span.small.quiet", null, `Since the ${ctx.cluster ? "cluster" : "replicator"} was created`),
  h("div.segments", { role: "group", "aria-label": "Time range", key: "segments" }, Object.keys(RANGES).map((name) =>
    h("button", { type: "button", "aria-pressed": String(name === rangeOf(ctx) && !isShortened(ctx)), onclick: () => setQuery({ range: name }) }, name))));

/** @param {Context} ctx */
function intervalOf(ctx) {
  const to = serverTime(), step = RANGES[rangeOf(ctx)][1] * MINUTE_MS;
  return { from: to - (isShortened(ctx) ? Math.max(5 * MINUTE_MS, ageOf(ctx) + MINUTE_MS) : rangeMs(ctx)), to, step };
}

/** @param {string} text */
const searchTerm = (text) => `"${text.replace(/["'\\]/g, "\\$&")}"`;

/** Whether a line can match any number of series, unlike one for each broker. @param {Line} line */
const isUnbounded = (line) => "each" in line && line.each?.some((name) => name !== "Broker ID");

/** @param {Line} line @param {string} id @param {string} cluster @param {number} period seconds @returns {any[]} */
function queriesOf(line, id, cluster, period) {
  if ("queries" in line) return line.queries;
  const { metric, namespace = "AWS/Kafka", stat = "Average", each } = line;
  const dimensions = Object.entries({ ...(cluster && { "Cluster Name": cluster }), ...line.dimensions });
  if (!each) return [{ Id: id, MetricStat: { Metric: { Namespace: namespace, MetricName: metric, Dimensions: dimensions.map(([Name, Value]) => ({ Name, Value })) }, Period: period, Stat: stat } }];
  const schema = [namespace, ...dimensions.map(([name]) => name), ...each].map(searchTerm).join(",");
  const terms = [`MetricName=${searchTerm(metric)}`, ...dimensions.map(([name, value]) => `${searchTerm(name)}=${searchTerm(value)}`)];
  const search = `SEARCH('{${schema}} ${terms.join(" ")}', '${stat}', ${period})`;
  // One more series than the chart can show lets it say that some are left out.
  return [{ Id: id, Expression: isUnbounded(line) && !line.sum ? `SORT(${search}, MAX, DESC, ${MAX_SERIES + 1})` : search, Label: each.map((name) => `\${PROP('Dim.${name}')}`).join(" / ") }];
}

/** The points by query ID and label, and CloudWatch's remarks about searches that matched too much. @param {any[]} queries @param {number} from @param {number} to */
async function fetchPoints(queries, from, to) {
  /** @type {Map<string, Map<string, import("./chart.js").Points>>} */
  const found = new Map(), remarks = new Set();
  let token;
  for (let page = 0; page < MAX_PAGES && (!page || token); page++) {
    const answer = await callCloudWatch("GetMetricData", { MetricDataQueries: queries, StartTime: Math.floor(from / 1000), EndTime: Math.ceil(to / 1000), NextToken: token });
    for (const result of answer.MetricDataResults || []) {
      const labels = found.get(result.Id) || new Map();
      const points = (result.Timestamps || []).map((/** @type {number} */ t, /** @type {number} */ i) => [t * 1000, result.Values[i]]);
      found.set(result.Id, labels.set(result.Label, [...(labels.get(result.Label) || []), ...points].sort((a, b) => a[0] - b[0])));
    }
    for (const message of answer.Messages || []) remarks.add(message.Value);
    token = answer.NextToken;
  }
  if (token) throw new Error("There are too many points to load. Choose a shorter time range.");
  return { found, remark: [...remarks].join(" ") };
}

/** @param {string} name @param {Series[]} parts @returns {Series} */
function addUp(name, parts) {
  /** @type {Map<number, {sum: number, n: number}>} */
  const totals = new Map();
  for (const [t, v] of parts.flatMap((s) => s.points)) totals.set(t, { sum: (totals.get(t)?.sum || 0) + v, n: (totals.get(t)?.n || 0) + 1 });
  const sorted = [...totals].sort((a, b) => a[0] - b[0]);
  // The newest minute lacks the brokers that have not reported yet, and would look like a drop.
  if (sorted.length > 1 && sorted[sorted.length - 1][1].n < sorted[sorted.length - 2][1].n) sorted.pop();
  return { name, points: sorted.map(([t, { sum }]) => [t, sum]) };
}

/** @param {Line} line @param {string} id @param {Map<string, Map<string, import("./chart.js").Points>>} found @returns {Series[]} */
function seriesOf(line, id, found) {
  const ids = "queries" in line ? line.queries.map((q) => q.Id) : [id];
  const series = ids.flatMap((one) => [...(found.get(one) || [])]).map(([label, points]) => ({ name: line.name.split("{}").join(label), points }));
  return "sum" in line && line.sum ? [addUp(line.name, series)] : series.sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
}

/**
 * Loads the plots in the background and redraws the screen. Calls are cheap: the same plots are requested again only every 30 s.
 * @param {Context} ctx @param {Plot[]} plots
 */
export async function loadHistory(ctx, plots) {
  const { ui } = ctx, interval = intervalOf(ctx), range = rangeOf(ctx);
  const queries = plots.flatMap((plot, p) => plot.lines.flatMap((line, l) => queriesOf(line, `q${p}_${l}`, ctx.name, interval.step / 1000)));
  const key = JSON.stringify([ctx.query.get("range"), queries]);
  const isNew = ageOf(ctx) < 2 * MINUTE_MS; // Its first samples arrive every few seconds.
  if (ui.historyRequest?.key === key && Date.now() - ui.historyRequest.time < (isNew ? NEW_REFRESH_MS : REFRESH_MS)) return;
  const request = (ui.historyRequest = { key, time: Date.now() });
  // Points of one minute are kept for 15 days, so a request must not start before that.
  const start = Math.max(Math.floor(interval.from / interval.step), Math.ceil((interval.to - RETENTION_MS + MINUTE_MS) / interval.step)) * interval.step;
  let history;
  try {
    const { found, remark } = queries.length ? await fetchPoints(queries, start, interval.to) : { found: new Map(), remark: "" };
    history = { remark, series: new Map(plots.map((plot, p) => {
      const series = plot.lines.flatMap((line, l) => seriesOf(line, `q${p}_${l}`, found));
      return [plot.title, plot.add ? [...new Set(series.map((s) => s.name))].map((name) => addUp(name, series.filter((s) => s.name === name))) : series];
    })) };
  } catch (e) {
    if (e.status === 0 && ui.history?.range === range) return; // The page already says that klammd is unreachable.
    history = { failure: failureText(e, "cloudwatch:GetMetricData", "the metric history") };
  }
  if (ui.historyRequest !== request) return;
  ui.history = { ...history, range };
  ctx.redraw();
}

/** A card with the chart of a plot that was passed to loadHistory(). @param {Context} ctx @param {Plot} plot */
export function historyChart(ctx, plot) {
  const history = ctx.ui.history?.range === rangeOf(ctx) ? ctx.ui.history : undefined;
  /** @type {Series[]} */
  const series = history?.series?.get(plot.title) || [];
  const recent = history && !series.some((s) => s.points.length > 2) && plot.recent?.series.some((s) => s.points.length) ? plot.recent : undefined;
  const empty = !history ? "Loading…" : history.failure || plot.empty || "No data in this time range. Metrics are recorded once a minute.";
  const remark = recent && history.failure ? `Showing only the last hour. ${history.failure}` : plot.lines.some(isUnbounded) ? history?.remark : "";
  return h("section.card", { key: `chart ${plot.title}` }, h("div.body", null,
    chart({ title: plot.title, unit: plot.unit, threshold: plot.threshold, ...intervalOf(ctx), ...(plot.step && { step: plot.step }), series, ...recent, empty, remark })));
}
