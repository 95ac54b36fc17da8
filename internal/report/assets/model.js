// The events of the run, as columns of numbers, and what is asked of them.

const data = JSON.parse(document.getElementById("data").textContent);

const S = data.strings;
const C = {};
for (const [name, column] of Object.entries(data.columns)) {
  C[name] = name === "t" || name === "dur" ? Float64Array.from(column) : Int32Array.from(column);
}
data.columns = null;
const N = C.t.length;
const PROCESS = 0; // the lane of the test process

// Groups of kinds, as they can be shown and hidden.
const GROUPS = [
  ["call", "Calls", ["call", "call.done", "stuck", "operation", "exchange"]],
  ["fault", "Faults", ["fault", "fault.done", "schedule"]],
  ["process", "Processes", ["start", "retry", "exit", "leak", "role"]],
  ["state", "States", ["state"]],
  ["barrier", "Barriers", ["barrier"]],
  ["lease", "Leases", ["lease", "decision"]],
  ["test", "Verdicts", ["test", "run", "diagnosis", "dropped", "history", "anomaly", "check"]],
  ["log", "Node logs", ["log"]],
  ["print", "Test log", ["print", "said"]],
];
const OTHER = GROUPS.findIndex(g => g[0] === "test"); // kinds that are not known
const groupOfKind = new Map(GROUPS.flatMap((g, i) => g[2].map(kind => [kind, i])));
const group = new Uint8Array(N);
const kindOf = i => S[C.kind[i]];
const field = (name, i) => S[C[name][i]];
const more = i => data.more[i] || {};
const endOf = i => C.t[i] + C.dur[i];

// How an event ended: 0 well, 1 badly, 2 not at all, or cut short.
const ill = new Uint8Array(N);
const WORSE = /\b(error|fatal|panic|crit(ical)?|fail(ed|ure)?)\b|DATA RACE/i;
const lowOutcomes = new Map();
for (let i = 0; i < N; i++) {
  const kind = kindOf(i), outcome = field("outcome", i);
  group[i] = groupOfKind.get(kind) ?? OTHER;
  if (kind === "log" || kind === "print") {
    let w = lowOutcomes.get(C.text[i]);
    if (w === undefined) lowOutcomes.set(C.text[i], w = kind === "log" && WORSE.test(field("text", i)) ? 1 : 0);
    ill[i] = w;
  } else if (outcome === "unrecorded" || kind === "history") { // a history is where it begins, not where it goes wrong
    ill[i] = 0;
  } else if (kind === "call" || outcome === "ended" || kind === "stuck") {
    ill[i] = 2;
  } else if (kind === "exit") {
    ill[i] = outcome === "crashed" ? 1 : 0;
  } else if (kind === "decision") {
    ill[i] = outcome === "fail" ? 1 : 0;
  } else if (kind === "diagnosis" || kind === "leak" || C.error[i] && kind !== "retry") {
    ill[i] = 1;
  } else if (outcome && !["ok", "skipped", "start", "reuse", "skip"].includes(outcome)) {
    ill[i] = 1;
  }
}

// struck is the time under which an event is listed: what failed or judges is
// known at its end, all else is told of where it begins.
const LATE = new Set(["test", "lease", "fault", "exit", "run"]);
const struck = i => ill[i] === 1 || LATE.has(kindOf(i)) ? endOf(i) : C.t[i];

// A view is one test, or with test -1 the whole run: its events and how long it was.
function makeView(test) {
  const own = [];
  let begin = Infinity, end = 0;
  for (let i = 0; i < N; i++) {
    if (test >= 0 && C.test[i] !== test) continue;
    own.push(i);
    if (C.t[i] < begin) begin = C.t[i];
    if (endOf(i) > end) end = endOf(i);
  }
  if (!own.length) begin = 0;
  if (test >= 0) begin = data.tests[test].t; // its nodes may have been started before
  end = Math.max(end, begin + 1000);
  const there = new Uint8Array(data.lanes.length);
  there[PROCESS] = 1;
  for (const i of own) {
    there[C.lane[i]] = 1;
    if (C.peer[i] >= 0) there[C.peer[i]] = 1;
    for (const l of more(i).nodes || []) there[l] = 1;
  }
  const lanes = [];
  there.forEach((is, l) => { if (is) lanes.push(l); });
  const events = Int32Array.from(own);
  // Sorted for those who look at a part of it only: as listed, and what is well
  // by whether it takes long.
  const long = (end - begin) / 50, good = { long: [], short: [] }, bad = [];
  for (const i of own) {
    if (ill[i]) bad.push(i); else if (C.dur[i] > long || kindOf(i) === "call") good.long.push(i); else good.short.push(i);
  }
  const listed = Int32Array.from(own).sort((a, b) => struck(a) - struck(b) || a - b);
  const drawn = { bad: Int32Array.from(bad), long: Int32Array.from(good.long), short: Int32Array.from(good.short), most: long };
  const view = { test, events, listed, drawn, begin, end, lanes, clusters: new Set(lanes.slice(1).map(l => data.lanes[l].cluster)) };
  view.zero = test >= 0 ? data.tests[test].zero : begin;
  view.anomalies = own.filter(i => kindOf(i) === "anomaly");
  view.lists = failuresOf(view);
  view.rows = stack(view);
  view.spans = faultSpans(view);
  view.lives = lives(view);
  view.stuck = stuck(view);
  return view;
}

// firstAt is the first place in a sorted list whose time is not before t.
function firstAt(list, time, t) {
  let low = 0, high = list.length;
  while (low < high) {
    const mid = (low + high) >> 1;
    if (time(list[mid]) < t) low = mid + 1; else high = mid;
  }
  return low;
}

function failuresOf(view) {
  if (view.test >= 0) return data.tests[view.test].failures;
  return data.tests.flatMap(t => t.failures);
}

function laneName(l, view) {
  const { cluster, node } = data.lanes[l];
  if (l === PROCESS) return "test";
  if (view && view.clusters.size > 1 && cluster) {
    const short = /-(\d+)$/.exec(cluster);
    return (short ? short[1] : cluster.slice(-6)) + "·" + node;
  }
  return node;
}

// stack gives what takes time in a lane a row in it, so that nothing covers
// what it overlaps.
const MAX_ROWS = 8;
function stack(view) {
  const row = new Uint8Array(N), count = new Uint8Array(data.lanes.length), free = data.lanes.map(() => []);
  for (const i of view.events) {
    const g = GROUPS[group[i]][0], lane = C.lane[i];
    const wide = g === "call" && kindOf(i) !== "stuck" || g === "barrier" || kindOf(i) === "lease" || kindOf(i) === "test";
    if (!wide) continue;
    const ends = free[lane];
    let r = ends.findIndex(end => end <= C.t[i]);
    if (r < 0) r = ends.length < MAX_ROWS ? ends.length : MAX_ROWS - 1;
    ends[r] = kindOf(i) === "call" ? Infinity : Math.max(ends[r] || 0, endOf(i));
    row[i] = r;
    count[lane] = Math.max(count[lane], r + 1);
  }
  return { row, count };
}

// faultSpans are the times for which faults lasted: {from, to, kind, lanes, i, label}.
function faultSpans(view) {
  const spans = [], gap = lastOf("dropped"), cut = new Map();
  if (gap >= 0 && C.dur[gap]) spans.push({ from: C.t[gap], to: endOf(gap), kind: "gap", lanes: view.lanes, i: gap, label: "not recorded" });
  for (const i of view.events) {
    if (kindOf(i) !== "fault" && kindOf(i) !== "role" || ill[i]) continue;
    const { band, repair, text, hits } = data.faults[i], at = endOf(i), cuts = more(i).cuts, cluster = field("cluster", i);
    if (band) spans.push({ ...band, from: at, to: band.to ?? view.end, i, label: hits ? text + " (" + hits + ")" : text });
    if (!cuts && !(repair && C.lane[i] === PROCESS)) continue;
    if (cut.has(cluster)) cut.get(cluster).to = at;
    cut.delete(cluster);
    if (!cuts?.length) continue;
    cut.set(cluster, { from: at, to: view.end, kind: "cut", lanes: [...new Set(cuts.flat(2))], cuts, i });
    spans.push(cut.get(cluster));
  }
  // The end of a lease ends them all.
  for (const i of view.events) {
    if (kindOf(i) !== "lease") continue;
    const over = endOf(i), cluster = field("cluster", i);
    for (const s of spans) if (s.from >= C.t[i] && s.from < over && s.to > over && field("cluster", s.i) === cluster) s.to = over;
  }
  return spans;
}

// stuck says of calls that had not returned where they were: "bank_test.go:63 [chan receive]".
function stuck(view) {
  const at = new Map(), open = new Map();
  for (const i of view.events) {
    const kind = kindOf(i), key = C.lane[i] + " " + field("what", i);
    if (kind === "call" || kind === "call.done" && field("outcome", i) === "ended") open.set(key, i);
    else if (kind === "stuck" && open.has(key)) at.set(open.get(key), more(i).file.replace(/^.*\//, "") + " [" + field("reason", i) + "]");
  }
  return at;
}

// lastOf is the last event of a kind, of the whole run; -1 if there is none.
function lastOf(kind) {
  for (let i = N - 1; i >= 0; i--) if (kindOf(i) === kind) return i;
  return -1;
}

// nodesOf names lanes briefly: node-1…3, node-7.
function nodesOf(lanes) {
  const numbers = new Map(); // by what is before the number
  for (const l of new Set(lanes)) {
    const [, stem, n] = /^(.*?)(\d*)$/.exec(data.lanes[l].node || "the test");
    if (!numbers.has(stem)) numbers.set(stem, []);
    numbers.get(stem).push(Number(n));
  }
  const parts = [];
  for (const [stem, list] of numbers) {
    list.sort((a, b) => a - b);
    for (let k = 0; k < list.length;) {
      let last = k;
      while (list[last + 1] === list[last] + 1) last++;
      parts.push((parts.length && numbers.size === 1 ? "" : stem) + (list[k] || "") + (last > k ? "…" + list[last] : ""));
      k = last + 1;
    }
  }
  return parts.join(", ");
}

// lives are the times for which processes ran: {lane, from, to, pid}.
function lives(view) {
  const list = [], open = new Map();
  for (const i of view.events) {
    const kind = kindOf(i), lane = C.lane[i];
    if (lane === PROCESS) continue;
    if (kind === "start" && !ill[i]) {
      const before = open.get(lane);
      if (before) before.to = Math.min(before.to, C.t[i]);
      const life = { lane, from: C.t[i], ready: endOf(i), to: view.end };
      open.set(lane, life);
      list.push(life);
    } else if (kind === "exit") {
      let life = open.get(lane);
      if (!life) list.push(life = { lane, from: view.begin, ready: view.begin, to: view.end });
      life.to = C.t[i];
      open.delete(lane);
      open.set(lane, { to: 0 });
    }
  }
  for (const lane of view.lanes) { // reused nodes have started before all this
    if (lane !== PROCESS && !open.has(lane)) list.push({ lane, from: view.begin, ready: view.begin, to: view.end });
  }
  return list;
}

// Texts of many events are the same: each is looked at once a search.
let lowered = null;
function makeMatcher(words) {
  const terms = words.toLowerCase().split(/\s+/).filter(Boolean);
  if (!terms.length) return null;
  lowered ||= S.map(s => s.toLowerCase());
  const lanes = data.lanes.map(l => l.node ? l.node.toLowerCase() : "test");
  const sets = terms.map(term => Uint8Array.from(lowered, s => s.includes(term) ? 1 : 0));
  const columns = ["text", "what", "error", "outcome", "kind", "reason", "code", "name", "in", "out"].map(c => C[c]);
  return i => terms.every((term, n) => {
    const set = sets[n];
    for (const c of columns) if (set[c[i]]) return true;
    return lanes[C.lane[i]].includes(term) || C.peer[i] >= 0 && lanes[C.peer[i]].includes(term);
  });
}

// describe says what an event is, in a line.
function describe(i) {
  const kind = kindOf(i), lane = C.lane[i], node = data.lanes[lane].node, what = field("what", i);
  const outcome = field("outcome", i), error = firstLine(field("error", i)), text = firstLine(field("text", i));
  const on = node ? " on " + node : "", why = error || text ? ": " + (error || text) : "";
  const took = C.dur[i] ? " in " + duration(C.dur[i]) : "";
  switch (kind) {
    case "call": return what + asked(i) + on + (outcome === "unrecorded" ? ": its end was not recorded" : " had not returned");
    case "call.done":
      switch (outcome) {
        case "": case "ok": return what + asked(i) + (C.out[i] ? " → " + field("out", i) : "") + on + took;
        case "panic": return what + asked(i) + on + " panicked" + why;
        case "lost": return what + asked(i) + on + ": the node was lost" + why;
        case "ended": return what + asked(i) + on + " was cut short" + took + why;
      }
      return what + asked(i) + on + " failed" + took + why;
    case "exit":
      if (outcome === "crashed") return (node || "a node") + " crashed" + why;
      return (node || "a node") + " ended" + (text ? ": " + text : outcome === "killed" ? ": killed" : "");
    case "start": return (node || "a node") + (ill[i] ? " did not start" + why : " started" + took);
    case "retry": return "start retried after " + duration(C.dur[i]) + (field("reason", i) ? ": " + firstLine(field("reason", i)) : why);
    case "barrier": return "barrier “" + what + "”" + on + (ill[i] ? " failed" + why : C.dur[i] ? ", waited " + duration(C.dur[i]) : "");
    case "fault": case "fault.done": return data.faults[i].text;
    case "leak": return (node || "a node") + " leaked" + why;
    case "diagnosis": return (field("code", i) && !text.includes(field("code", i)) ? field("code", i) + ": " : "") + text;
    case "decision": return (outcome || "decision") + (field("reason", i) ? ": " + firstLine(field("reason", i)) : "");
    case "lease": {
      const n = (more(i).nodes || []).length;
      return "lease of " + n + (n === 1 ? " node" : " nodes") + (more(i).reused ? ", reused" : "") + " for " + duration(C.dur[i]);
    }
    case "test": return field("name", i) + " " + ({ ok: "passed", "": "ended" }[outcome] || outcome) + took + why;
    case "run": return "the run ended" + (outcome ? ": " + outcome : "");
    case "role": case "check": return text;
    case "state": return what + ": " + (field("reason", i) ? "no answer: " + field("reason", i) : field("text", i).replaceAll("\n", " "));
    case "schedule": return "schedule" + why;
    case "dropped": return (more(i).size || "some") + " events were dropped" + (what ? ": " + what : "");
    case "operation": return what + ": " + field("in", i) + " → " + field("out", i) + " cannot be explained";
    case "history": return "the " + what + " history begins";
    case "exchange": return text + (what ? " (" + what + ")" : "");
    case "anomaly": return "anomaly: " + what + why;
    case "said": return (more(i).file ? more(i).file + ": " : "") + text;
    case "log": case "print": case "stuck": return text;
  }
  return (kind + " " + what).trim() + why;
}

const asked = i => C.in[i] ? "(" + field("in", i) + ")" : "";

function firstLine(s) {
  const cut = s.search(/[^\n]/);
  if (cut < 0) return "";
  const end = s.indexOf("\n", cut);
  return s.slice(cut, Math.min(end < 0 ? s.length : end, cut + 600));
}

// duration is a time in three digits or so, whatever its size.
function duration(ns) {
  const f = (v, unit) => (v >= 100 ? v.toFixed(0) : v >= 10 ? v.toFixed(1) : v.toFixed(2)).replace(/(\.\d*?)0+$/, "$1").replace(/\.$/, "") + " " + unit;
  if (ns < 0) return "−" + duration(-ns);
  if (ns < 1e3) return Math.round(ns) + " ns";
  if (ns < 1e6) return f(ns / 1e3, "µs");
  if (ns < 1e9) return f(ns / 1e6, "ms");
  if (ns < 120e9) return f(ns / 1e9, "s");
  const s = Math.round(ns / 1e9);
  if (s < 7200) return Math.floor(s / 60) + " min " + s % 60 + " s";
  return Math.floor(s / 3600) + " h " + Math.floor(s % 3600 / 60) + " min";
}

// instant is a time on the test's clock.
function instant(ns) {
  const ms = ns / 1e6;
  return Math.abs(ms) < 1000 ? ms.toFixed(3) + " ms" : (ms / 1e3).toFixed(6) + " s";
}

// GLYPHS stand for groups where there is no colour.
const GLYPHS = { call: "→", fault: "⚡", process: "●", state: "◐", barrier: "‖", lease: "▬", test: "■", log: "·", print: "›" };
function glyph(i) {
  const kind = kindOf(i);
  if (kind === "exit") return "✕";
  if (kind === "start") return "▶";
  if (kind === "fault") return "◆";
  if (kind === "fault.done") return "◇";
  return GLYPHS[GROUPS[group[i]][0]];
}
