// Handles user input: pan, zoom, select, step, filter and search.
import {describeDiff, element, paragraph} from './details.js';
import {GROUPS, NONE, OTHER, firstFrom, kindOf} from './run.js';
import {nextMatch, search} from './search.js';
import {$, filter, look, neighbour, pan, picture, redraw, run, select, selectEvent, selectOperation} from './view.js';
import {showBeginning, showProblem, showWholeRun, strip, zoom} from './view.js';

// --- Stepping ---

/** @param {number} direction */
function step(direction, sameLane = false) {
  const {at, to} = run.events;
  if (!at.length) return stepOperations(direction);
  const after = firstFrom(at, picture.moment + (direction > 0 ? 1e-9 : 0));
  const place = picture.event === NONE ? (direction > 0 ? after : after - 1) : picture.event + direction;
  selectEvent(neighbour(place, direction, sameLane && picture.event !== NONE ? to[picture.event] : NONE));
}

/**
 * Selects the next or previous operation, for runs that have no events.
 * @param {number} direction
 */
function stepOperations(direction) {
  const next = picture.operation === NONE ? firstFrom(run.operations.at, picture.moment) - Number(direction < 0) : picture.operation + direction;
  const {operations} = picture.shown;
  const shown = direction > 0 ? operations.indexOf(1, next) : next < 0 ? NONE : operations.lastIndexOf(1, next);
  if (shown !== NONE) selectOperation(shown);
}

// --- Violations ---

/** @param {number} number */
function goToProblem(number) {
  if (run.problems.length) showProblem(run.problems[number % run.problems.length]);
}

// --- The page around the picture ---

function fillHeader() {
  const title = run.title || run.source;
  document.title = title;
  $('title').textContent = title;
  /** @type {(number: number, what: string) => string} */
  const count = (number, what) => `${number.toLocaleString('en')} ${what}${number === 1 ? '' : 's'}`;
  const parts = [run.title && run.source, run.nodes ? count(run.nodes - run.services, 'node') : '',
    run.services ? count(run.services, 'service') : '', count(run.lanes.length - run.nodes, 'session'),
    run.groups.length ? count(run.groups.length, 'event') : '', count(run.operations.at.length, 'operation')];
  const times = run.hasTimes ? '' : ' The file has no timestamps, so the picture shows only the order of events.';
  $('about').textContent = `${parts.filter(Boolean).join(' · ')}.${times} ${run.leftOut}`;
  run.problems.forEach(({check, text, diff}, number) => {
    const item = element('li');
    item.append(element('button', `✖ ${check}: ${text}`, {onclick: () => goToProblem(number)}));
    if (diff.length) item.append(describeDiff(diff));
    $('problems').append(item);
  });
}

// Returns the legend's label for unclassified messages: their types if that list is short, else a generic name.
function otherMessages() {
  const kinds = new Set();
  run.groups.forEach((group, i) => { if (group === OTHER) kinds.add(kindOf(run, i)); });
  const names = [...kinds].join(', ');
  return names && names.length <= 32 ? names : GROUPS[OTHER].name;
}

function fillGroups() {
  const {shown} = picture;
  GROUPS.forEach((group, number) => {
    if (!run.groups.includes(number)) return;
    const label = element('label');
    const box = element('input', '', {type: 'checkbox', checked: shown.groups[number]});
    box.onchange = () => {
      filter(() => { shown.groups[number] = !shown.groups[number]; });
      search();
    };
    const dot = element('span', '', {className: 'dot'});
    dot.style.background = `var(${group.colour})`;
    label.append(box, dot, number === OTHER ? otherMessages() : group.name);
    $('groups').append(label);
  });
}

const KEYS = [
  ['← →', 'the event before or after; with Shift, on the same lane'], ['A D', 'earlier, later'],
  ['+ −', 'zoom; or turn the wheel'], ['0', 'the whole run'], ['V', 'the next violation'],
  ['/', 'search; Enter finds the next one'], ['Home End', 'the beginning, the end'], ['Esc', 'select nothing'],
];
const SYMBOLS = [
  'Each node and each session of a client has a line. Time runs to the right.',
  'Time is folded: short steps are widened, and a grey strip stands for idle time, whose length is above it.',
  'An arrow is a message. One that ends in a red ✖ was lost. A diamond is a fault, a note or a line of a log.',
  'The colour around the line of a node is its term. The line is thick while the node leads.',
  'The grey steps below a node are the index up to which it knows entries to be committed, the dotted ones what it has applied. All nodes have the same scale, so a node with lower steps is behind.',
  'Hatched: a fault, such as a node that is down or cut off.',
  'A box is a request of a client: blue reads, orange writes. Dashed: it failed, or has no answer. Requests that overlap have rows of their own.',
  'The green thread is the token of a session: from its write to each request. The node that is asked must answer as of at least this index.',
  'Above: the slowest answers of the whole run, and below them the share of the requests that were answered. Drag there to move.',
];

function fillKey() {
  for (const text of SYMBOLS) $('key').append(paragraph(text));
  for (const [keys, text] of KEYS) {
    const line = element('p');
    for (const key of keys.split(' ')) line.append(element('kbd', key), ' ');
    line.append(text);
    $('key').append(line);
  }
}

function toggleKey() {
  $('key').hidden = !$('key').hidden;
  $('help').setAttribute('aria-expanded', String(!$('key').hidden));
  redraw();
}

/** @type {Record<string, (event: KeyboardEvent) => void>} */
const ACTIONS = {
  'ArrowLeft': (event) => step(-1, event.shiftKey),
  'ArrowRight': (event) => step(1, event.shiftKey),
  'a': () => pan(-0.25), 'd': () => pan(0.25),
  '+': () => zoom(0.6), '=': () => zoom(0.6), '-': () => zoom(1 / 0.6),
  '0': showWholeRun,
  'v': () => goToProblem(run.problems.findIndex((one) => one === picture.shown.problem) + 1),
  'n': () => nextMatch(1), 'N': () => nextMatch(-1),
  '/': () => $('search').focus(), '?': toggleKey,
  'Home': () => { picture.event = picture.operation = NONE; picture.cursor = run.begin - 0.5; step(1); },
  'End': () => { picture.event = picture.operation = NONE; picture.cursor = run.end + 1; step(-1); },
  'Escape': () => select(NONE, NONE, picture.cursor),
};

function listen() {
  document.addEventListener('keydown', (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.target === $('search')) {
      if (event.key === 'Enter') nextMatch(event.shiftKey ? -1 : 1);
      if (event.key === 'Escape') $('search').blur();
      return;
    }
    const action = ACTIONS[event.key] ?? ACTIONS[event.key.toLowerCase()];
    if (!action) return;
    event.preventDefault();
    action(event);
  });
  $('search').oninput = search;
  $('in').onclick = ACTIONS['+'];
  $('out').onclick = ACTIONS['-'];
  $('all').onclick = ACTIONS['0'];
  $('help').onclick = toggleKey;
  $('fold').onchange = () => filter(() => { picture.shown.folds = $('fold').checked; });
  $('only').onchange = () => picture.shown.problem && showProblem(picture.shown.problem, $('only').checked);
  listenToPointer();
  new ResizeObserver(redraw).observe($('pictures'));
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', redraw);
  for (const name of ['beforeprint', 'afterprint']) {
    addEventListener(name, () => {
      document.documentElement.classList.toggle('print', name === 'beforeprint');
      picture.draw();
      strip.draw();
    });
  }
}

function listenToPointer() {
  const {canvas} = picture;
  /** @type {number[] | null} */
  let before = null;
  let moved = 0;
  canvas.onpointerdown = (event) => {
    before = [event.clientX, event.clientY];
    moved = 0;
    canvas.setPointerCapture(event.pointerId);
  };
  canvas.onpointermove = (event) => {
    if (!before) return;
    const [dx, dy] = [event.clientX - before[0], event.clientY - before[1]];
    moved += Math.abs(dx) + Math.abs(dy);
    picture.top -= dy;
    before = [event.clientX, event.clientY];
    if (moved > 4) pan(-dx / picture.room);
  };
  canvas.onpointercancel = () => { before = null; };
  canvas.onpointerup = (event) => {
    before = null;
    if (moved > 4) return;
    const {operation, event: found} = picture.at(event.offsetX, event.offsetY);
    if (operation !== NONE) return selectOperation(operation);
    if (found !== NONE) return selectEvent(found);
    select(NONE, NONE, Math.max(run.begin, picture.time(event.offsetX)));
  };
  canvas.addEventListener('wheel', (event) => {
    event.preventDefault();
    if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) return pan((event.deltaX || event.deltaY) / 1000);
    zoom(1.0015 ** event.deltaY, (event.offsetX - picture.gutter) / picture.room);
  }, {passive: false});
  const scrub = (/** @type {PointerEvent} */ event) => {
    if (!event.buttons) return;
    const half = (picture.right - picture.left) / 2;
    const middle = strip.place(event.offsetX);
    picture.cursor = Math.max(run.begin, Math.min(run.end, picture.scale.time(middle)));
    look(middle - half, middle + half);
  };
  strip.canvas.onpointerdown = (event) => { strip.canvas.setPointerCapture(event.pointerId); scrub(event); };
  strip.canvas.onpointermove = scrub;
  strip.canvas.onpointerup = () => select(NONE, picture.operation, picture.cursor);
}

document.body.style.setProperty('--least', `${picture.leastHeight}px`);
fillHeader();
fillGroups();
fillKey();
listen();
if (run.problems.length) goToProblem(0);
else showBeginning();
picture.draw();
strip.draw();
