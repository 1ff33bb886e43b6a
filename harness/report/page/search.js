// Finds a text in the events, the operations, the faults and the states of the nodes.
import {laneName, wrongAnswerText} from './details.js';
import {NONE, eventText, kindOf, messagesOf, serviceText, operationLabelsOf} from './run.js';
import {$, picture, scheduleRedraw, scrollIntoView, run, select, selectEvent, selectOperation} from './view.js';

/** @typedef {{at: number, isShown: () => boolean, goTo: () => void}} Match */

/** @type {Match[]} in the order of their times */
let matches = [];
/** @type {{match: number, selection: string} | null} the match that was last gone to, and what that selected */
let lastVisited = null;

const selectionKey = () => [picture.selectedEvent, picture.selectedOperation, picture.cursor].join();

/** Returns all that the picture may write at an operation. @param {number} i */
function textsOfOperation(i) {
  const {lane, need, index, writes} = run.operations;
  return [`${run.lanes[lane[i]]} ${operationLabelsOf(run, i).join('\n')}`, serviceText(run, i), wrongAnswerText(run, i),
    need[i] ? `needs ≥ ${need[i]}` : '', writes[i] && index[i] ? `token ${index[i]}` : ''].join('\n');
}

/** @param {(text: string) => boolean} isMatch */
function findMatches(isMatch) {
  const {from, to, at} = run.events;
  const eventMatches = picture.matches = new Uint8Array(run.eventGroups.length);
  for (let i = 0; i < run.eventGroups.length; ++i) {
    if (!isMatch(`${laneName(run, from[i])} → ${laneName(run, to[i])} ${kindOf(run, i)} ${eventText(run, i)}`)) {
      continue;
    }
    eventMatches[i] = 1;
    matches.push({at: at[i], isShown: () => Boolean(picture.shown.events[i]), goTo: () => selectEvent(i)});
  }
  run.operations.at.forEach((time, i) => {
    // An operation does not count again if its request or reply matches.
    if (!isMatch(textsOfOperation(i)) || messagesOf(run, i).some((event) => eventMatches[event])) return;
    matches.push({at: time, isShown: () => Boolean(picture.shown.operations[i]), goTo: () => selectOperation(i)});
  });
  /** @type {(text: string, time: number, lane: number) => void} */
  const addIfMatch = (text, time, lane) => {
    if (isMatch(text)) {
      matches.push({
        at: time, isShown: () => true, goTo: () => { select(NONE, NONE, time); scrollIntoView(time, lane); },
      });
    }
  };
  for (const [lane, begin, , text] of run.bands) addIfMatch(text, begin, lane);
  const {term, leads, commit} = run.states;
  for (let lane = 0; lane < run.nodeCount; ++lane) {
    for (const i of run.termChanges[lane].rows) {
      if (term[i]) addIfMatch(`${leads[i] ? 'leads ' : ''}term ${term[i]}`, run.states.at[i], lane);
    }
    for (const i of run.commitChanges[lane].rows) {
      if (commit[i]) addIfMatch(`commit ${commit[i]}`, run.states.at[i], lane);
    }
  }
  matches.sort((a, b) => a.at - b.at);
}

export function runSearch() {
  const query = $('search').value.toLowerCase();
  picture.matches = lastVisited = null;
  matches = [];
  if (query) findMatches((text) => text.toLowerCase().includes(query));
  const hiddenCount = matches.filter((match) => !match.isShown()).length;
  const summary =
    `${matches.length.toLocaleString('en')} found${hiddenCount ? `, ${hiddenCount.toLocaleString('en')} of them hidden` : ''}`;
  $('found').textContent = query ? summary : '';
  scheduleRedraw();
}

/** @param {number} direction */
export function goToNextMatch(direction) {
  const earlierCount = matches.filter(({at}) => at < picture.stepOrigin).length;
  const first = lastVisited?.selection === selectionKey() ? lastVisited.match + direction
    : earlierCount - Number(direction < 0);
  for (let n = 0; n < matches.length; ++n) {
    const match = (first + n * direction + 2 * matches.length) % matches.length;
    if (!matches[match].isShown()) continue;
    matches[match].goTo();
    lastVisited = {match, selection: selectionKey()};
    return;
  }
}
