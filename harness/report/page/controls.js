// Handles user input: pan, zoom, select, step, filter and search.
import {describeDiff, makeElement, makeParagraph} from './details.js';
import {GROUPS, NONE, OTHER_GROUP, lowerBound, kindOf} from './run.js';
import {goToNextMatch, runSearch} from './search.js';
import {$, changeFilter, showPositionRange, findShownEvent, pan, picture, scheduleRedraw, run, select} from './view.js';
import {selectEvent, selectOperation} from './view.js';
import {showBeginning, showProblem, showWholeRun, strip, zoom} from './view.js';

// --- Stepping ---

/** @param {number} direction */
function stepEvents(direction, sameLane = false) {
  const {at, to} = run.events;
  if (!at.length) return stepOperations(direction);
  const firstLater = lowerBound(at, picture.stepOrigin + (direction > 0 ? 1e-9 : 0));
  const startIndex = picture.selectedEvent === NONE ? (direction > 0 ? firstLater : firstLater - 1)
    : picture.selectedEvent + direction;
  selectEvent(findShownEvent(startIndex, direction,
    sameLane && picture.selectedEvent !== NONE ? to[picture.selectedEvent] : NONE));
}

/**
 * Selects the next or previous operation, for runs that have no events.
 * @param {number} direction
 */
function stepOperations(direction) {
  const next = picture.selectedOperation === NONE
    ? lowerBound(run.operations.at, picture.stepOrigin) - Number(direction < 0) : picture.selectedOperation + direction;
  const {operations} = picture.shown;
  const nextShown = direction > 0 ? operations.indexOf(1, next) : next < 0 ? NONE : operations.lastIndexOf(1, next);
  if (nextShown !== NONE) selectOperation(nextShown);
}

// --- Violations ---

/** @param {number} index */
function goToProblem(index) {
  if (run.problems.length) showProblem(run.problems[index % run.problems.length]);
}

// --- The page around the picture ---

function fillHeader() {
  const title = run.title || run.source;
  document.title = title;
  $('title').textContent = title;
  /** @type {(number: number, what: string) => string} */
  const formatCount = (amount, noun) => `${amount.toLocaleString('en')} ${noun}${amount === 1 ? '' : 's'}`;
  const parts = [run.title && run.source, run.nodeCount ? formatCount(run.nodeCount - run.serviceCount, 'node') : '',
    run.serviceCount ? formatCount(run.serviceCount, 'service') : '',
    formatCount(run.lanes.length - run.nodeCount, 'session'),
    run.eventGroups.length ? formatCount(run.eventGroups.length, 'event') : '',
    formatCount(run.operations.at.length, 'operation')];
  const timesNote = run.hasTimes ? '' : ' The file has no timestamps, so the picture shows only the order of events.';
  $('about').textContent = `${parts.filter(Boolean).join(' · ')}.${timesNote} ${run.omissionNote}`;
  run.problems.forEach(({check, text, diff}, amount) => {
    const item = makeElement('li');
    item.append(makeElement('button', `✖ ${check}: ${text}`, {onclick: () => goToProblem(amount)}));
    if (diff.length) item.append(describeDiff(diff));
    $('problems').append(item);
  });
}

// Returns the legend's label for unclassified messages: their types if that list is short, else a generic name.
function otherMessagesLabel() {
  const kinds = new Set();
  run.eventGroups.forEach((group, i) => { if (group === OTHER_GROUP) kinds.add(kindOf(run, i)); });
  const names = [...kinds].join(', ');
  return names && names.length <= 32 ? names : GROUPS[OTHER_GROUP].name;
}

function fillGroupFilters() {
  const {shown} = picture;
  GROUPS.forEach((group, index) => {
    if (!run.eventGroups.includes(index)) return;
    const label = makeElement('label');
    const checkbox = makeElement('input', '', {type: 'checkbox', checked: shown.groups[index]});
    checkbox.onchange = () => {
      changeFilter(() => { shown.groups[index] = !shown.groups[index]; });
      runSearch();
    };
    const dot = makeElement('span', '', {className: 'dot'});
    dot.style.background = `var(${group.colour})`;
    label.append(checkbox, dot, index === OTHER_GROUP ? otherMessagesLabel() : group.name);
    $('groups').append(label);
  });
}

const KEY_HELP = [
  ['← →', 'the event before or after; with Shift, on the same lane'], ['A D', 'earlier, later'],
  ['+ −', 'zoom; or turn the wheel'], ['0', 'the whole run'], ['V', 'the next violation'],
  ['/', 'search; Enter finds the next one'], ['Home End', 'the beginning, the end'], ['Esc', 'select nothing'],
];
const SYMBOL_HELP = [
  'Each node and each session of a client has a line. Time runs to the right.',
  'Time is folded: short steps are widened, and a grey strip stands for idle time, whose length is above it.',
  'An arrow is a message. One that ends in a red ✖ was lost, or held until the end. A diamond is a fault, a note or a line of a log.',
  'The colour around the line of a node is its term. The line is thick while the node leads.',
  'The grey steps below a node are the index up to which it knows entries to be committed, the dotted ones what it has applied. All nodes have the same scale, so a node with lower steps is behind.',
  'Hatched: a fault, such as a node that is down or cut off.',
  'A box is a request of a client: blue reads, orange writes. Dashed: it failed, or has no answer. Requests that overlap have rows of their own.',
  'The green thread is the token of a session: from its write to each request. The node that is asked must answer as of at least this index.',
  'Above: the slowest answers of the whole run, and below them the share of the requests that were answered. Drag there to move.',
];

function fillHelp() {
  for (const text of SYMBOL_HELP) $('key').append(makeParagraph(text));
  for (const [keys, text] of KEY_HELP) {
    const line = makeElement('p');
    for (const key of keys.split(' ')) line.append(makeElement('kbd', key), ' ');
    line.append(text);
    $('key').append(line);
  }
}

function toggleHelp() {
  $('key').hidden = !$('key').hidden;
  $('help').setAttribute('aria-expanded', String(!$('key').hidden));
  scheduleRedraw();
}

/** @type {Record<string, (event: KeyboardEvent) => void>} */
const ACTIONS_BY_KEY = {
  'ArrowLeft': (event) => stepEvents(-1, event.shiftKey),
  'ArrowRight': (event) => stepEvents(1, event.shiftKey),
  'a': () => pan(-0.25), 'd': () => pan(0.25),
  '+': () => zoom(0.6), '=': () => zoom(0.6), '-': () => zoom(1 / 0.6),
  '0': showWholeRun,
  'v': () => goToProblem(run.problems.findIndex((problem) => problem === picture.shown.problem) + 1),
  'n': () => goToNextMatch(1), 'N': () => goToNextMatch(-1),
  '/': () => $('search').focus(), '?': toggleHelp,
  'Home': () => {
    picture.selectedEvent = picture.selectedOperation = NONE;
    picture.cursor = run.begin - 0.5;
    stepEvents(1);
  },
  'End': () => {
    picture.selectedEvent = picture.selectedOperation = NONE;
    picture.cursor = run.end + 1;
    stepEvents(-1);
  },
  'Escape': () => select(NONE, NONE, picture.cursor),
};

function addEventListeners() {
  document.addEventListener('keydown', (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.target === $('search')) {
      if (event.key === 'Enter') goToNextMatch(event.shiftKey ? -1 : 1);
      if (event.key === 'Escape') $('search').blur();
      return;
    }
    const action = ACTIONS_BY_KEY[event.key] ?? ACTIONS_BY_KEY[event.key.toLowerCase()];
    if (!action) return;
    event.preventDefault();
    action(event);
  });
  $('search').oninput = runSearch;
  $('in').onclick = ACTIONS_BY_KEY['+'];
  $('out').onclick = ACTIONS_BY_KEY['-'];
  $('all').onclick = ACTIONS_BY_KEY['0'];
  $('help').onclick = toggleHelp;
  $('fold').onchange = () => changeFilter(() => { picture.shown.foldsIdleTime = $('fold').checked; });
  $('only').onchange = () => picture.shown.problem && showProblem(picture.shown.problem, $('only').checked);
  addPointerListeners();
  new ResizeObserver(scheduleRedraw).observe($('pictures'));
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', scheduleRedraw);
  for (const name of ['beforeprint', 'afterprint']) {
    addEventListener(name, () => {
      document.documentElement.classList.toggle('print', name === 'beforeprint');
      picture.draw();
      strip.draw();
    });
  }
}

function addPointerListeners() {
  const {canvas} = picture;
  /** @type {number[] | null} */
  let lastPointer = null;
  let draggedPx = 0;
  canvas.onpointerdown = (event) => {
    lastPointer = [event.clientX, event.clientY];
    draggedPx = 0;
    canvas.setPointerCapture(event.pointerId);
  };
  canvas.onpointermove = (event) => {
    if (!lastPointer) return;
    const [dx, dy] = [event.clientX - lastPointer[0], event.clientY - lastPointer[1]];
    draggedPx += Math.abs(dx) + Math.abs(dy);
    picture.scrollTop -= dy;
    lastPointer = [event.clientX, event.clientY];
    if (draggedPx > 4) pan(-dx / picture.plotWidth);
  };
  canvas.onpointercancel = () => { lastPointer = null; };
  canvas.onpointerup = (event) => {
    lastPointer = null;
    if (draggedPx > 4) return;
    const {operation, event: hitEvent} = picture.hitTest(event.offsetX, event.offsetY);
    if (operation !== NONE) return selectOperation(operation);
    if (hitEvent !== NONE) return selectEvent(hitEvent);
    select(NONE, NONE, Math.max(run.begin, picture.timeAtX(event.offsetX)));
  };
  canvas.addEventListener('wheel', (event) => {
    event.preventDefault();
    if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) {
      return pan((event.deltaX || event.deltaY) / 1000);
    }
    zoom(1.0015 ** event.deltaY, (event.offsetX - picture.gutterWidth) / picture.plotWidth);
  }, {passive: false});
  const scrub = (/** @type {PointerEvent} */ event) => {
    if (!event.buttons) return;
    const halfSpan = (picture.right - picture.left) / 2;
    const middle = strip.positionAtX(event.offsetX);
    picture.cursor = Math.max(run.begin, Math.min(run.end, picture.scale.timeAt(middle)));
    showPositionRange(middle - halfSpan, middle + halfSpan);
  };
  strip.canvas.onpointerdown = (event) => { strip.canvas.setPointerCapture(event.pointerId); scrub(event); };
  strip.canvas.onpointermove = scrub;
  strip.canvas.onpointerup = () => select(NONE, picture.selectedOperation, picture.cursor);
}

document.body.style.setProperty('--least', `${picture.minHeight}px`);
fillHeader();
fillGroupFilters();
fillHelp();
addEventListeners();
if (run.problems.length) goToProblem(0);
else showBeginning();
picture.draw();
strip.draw();
