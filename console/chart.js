// @ts-check
/** chart - the last hour as lines. Points are [ms since 1970, value]; a gap in time is a gap in the line. */
import { h } from "./dom.js";
import { duration } from "./format.js";

/** @typedef {[number, number][]} Points */
/** @typedef {{name: string, points: Points}} Series */

const WIDTH = 600, HEIGHT = 100;

/** Lines of neighbours. @param {Points} points @param {number} gap */
function runs(points, gap) {
  /** @type {Points[]} */
  const found = [];
  for (const p of points) {
    const last = found[found.length - 1];
    if (last && p[0] - last[last.length - 1][0] <= gap) last.push(p);
    else found.push([p]);
  }
  return found;
}

/** @param {Points} points @param {number} from @param {number} to @param {number} top @param {number} gap @param {string} tone */
function lines(points, from, to, top, gap, tone) {
  const at = (/** @type {number[]} */ [t, v]) => `${(((t - from) / (to - from)) * WIDTH).toFixed(1)},${(HEIGHT - (v / top) * HEIGHT).toFixed(1)}`;
  // One point alone is a dot: a line from it to itself, with round ends.
  return runs(points, gap).map((run, i) => h("polyline", { class: tone, key: `${tone}${i}`, points: (run.length > 1 ? run : [run[0], run[0]]).map(at).join(" ") }));
}

/** A round number that all fits below. @param {number} most */
function ceiling(most) {
  if (most <= 0) return 1;
  const unit = 10 ** Math.floor(Math.log10(most));
  return ([1, 2, 2.5, 5, 10].find((n) => n * unit >= most) || 10) * unit;
}

/**
 * @param {string} title @param {Series[]} series at most four @param {(n: number) => string} print
 * @param {{top?: number, hour?: number, step?: number}} [o] top: the scale's end; step: ms between two points
 */
export function chart(title, series, print, o = {}) {
  const to = Date.now(), from = to - (o.hour || 3600000);
  const shown = series.map((s) => ({ ...s, points: s.points.filter(([t]) => t >= from) }));
  const top = o.top || ceiling(Math.max(0, ...shown.flatMap((s) => s.points.map(([, v]) => v))));
  const last = (/** @type {Series} */ s) => (s.points.length ? print(s.points[s.points.length - 1][1]) : "–");
  const said = `${title}, last hour. ` + shown.map((s) => `${s.name}: ${last(s)} now`).join("; ");
  if (!shown.some((s) => s.points.length))
    return h("figure.chart", { key: title }, h("figcaption", null, h("h2", null, title)), h("p.none", null, "No data yet. klammd keeps one hour of metrics and clears them when it restarts."));
  return h("figure.chart", { key: title }, h("figcaption", null, h("h2", null, title),
    h("div.legend", null, shown.map((s, i) => h("span", { class: `s${i + 1}`, key: s.name }, h("b", null, `${s.name} ${last(s)}`))))),
    h("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img", "aria-label": said },
      [0, 0.5, 1].map((at) => h("line", { class: "grid", key: `g${at}`, x1: 0, x2: WIDTH, y1: HEIGHT * at, y2: HEIGHT * at })),
      shown.map((s, i) => lines(s.points, from, to, top, (o.step || 15000) * 3, `s${i + 1}`))),
    h("div.axis", null, h("span", null, `${duration(to - from)} ago`), h("span", null, `scale: 0 to ${print(top)}`), h("span", null, "now")));
}

/** A line without words. @param {Points} points @param {string} label @param {number} [step] */
export function spark(points, label, step = 15000) {
  const to = Date.now(), from = to - 3600000;
  const top = Math.max(1, ...points.map(([, v]) => v)) * 1.1;
  return h("div.spark.chart", null, h("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img", "aria-label": label },
    h("line", { class: "grid", x1: 0, x2: WIDTH, y1: HEIGHT, y2: HEIGHT }), lines(points, from, to, top, step * 3, "s1")));
}
