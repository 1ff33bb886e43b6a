// Finds a text in the events, the operations, the faults and the states of the nodes.
import {placeName} from './details.js';
import {NONE, eventText, kindOf, messagesOf, service, tooOld, wordsOf} from './run.js';
import {$, picture, redraw, reveal, run, select, selectEvent, selectOperation} from './view.js';

/** @typedef {{at: number, isShown: () => boolean, go: () => void}} Match */

/** @type {Match[]} in the order of their times */
let matches = [];
/** @type {{match: number, selection: string} | null} the match that was last gone to, and what that selected */
let visited = null;

const selection = () => [picture.event, picture.operation, picture.cursor].join();

/** Returns all that the picture may write at an operation. @param {number} i */
function textsOfOperation(i) {
  const {lane, need, index, writes} = run.operations;
  return [`${run.lanes[lane[i]]} ${wordsOf(run, i).join('\n')}`, service(run, i), tooOld(run, i),
    need[i] ? `needs ≥ ${need[i]}` : '', writes[i] && index[i] ? `token ${index[i]}` : ''].join('\n');
}

/** @param {(text: string) => boolean} fits */
function findMatches(fits) {
  const {from, to, at} = run.events;
  const marked = picture.matches = new Uint8Array(run.groups.length);
  for (let i = 0; i < run.groups.length; ++i) {
    if (!fits(`${placeName(run, from[i])} → ${placeName(run, to[i])} ${kindOf(run, i)} ${eventText(run, i)}`)) continue;
    marked[i] = 1;
    matches.push({at: at[i], isShown: () => Boolean(picture.shown.events[i]), go: () => selectEvent(i)});
  }
  run.operations.at.forEach((time, i) => {
    // An operation does not count again if its request or reply matches.
    if (!fits(textsOfOperation(i)) || messagesOf(run, i).some((event) => marked[event])) return;
    matches.push({at: time, isShown: () => Boolean(picture.shown.operations[i]), go: () => selectOperation(i)});
  });
  /** @type {(text: string, time: number, lane: number) => void} */
  const consider = (text, time, lane) => {
    if (fits(text)) matches.push({at: time, isShown: () => true, go: () => { select(NONE, NONE, time); reveal(time, lane); }});
  };
  for (const [lane, begin, , text] of run.bands) consider(text, begin, lane);
  const {term, leads, commit} = run.states;
  for (let lane = 0; lane < run.nodes; ++lane) {
    for (const i of run.terms[lane].rows) if (term[i]) consider(`${leads[i] ? 'leads ' : ''}term ${term[i]}`, run.states.at[i], lane);
    for (const i of run.commits[lane].rows) if (commit[i]) consider(`commit ${commit[i]}`, run.states.at[i], lane);
  }
  matches.sort((a, b) => a.at - b.at);
}

export function search() {
  const wanted = $('search').value.toLowerCase();
  picture.matches = visited = null;
  matches = [];
  if (wanted) findMatches((text) => text.toLowerCase().includes(wanted));
  const hidden = matches.filter((match) => !match.isShown()).length;
  const count = `${matches.length.toLocaleString('en')} found${hidden ? `, ${hidden.toLocaleString('en')} of them hidden` : ''}`;
  $('found').textContent = wanted ? count : '';
  redraw();
}

/** @param {number} direction */
export function nextMatch(direction) {
  const earlier = matches.filter(({at}) => at < picture.moment).length;
  const first = visited?.selection === selection() ? visited.match + direction : earlier - Number(direction < 0);
  for (let n = 0; n < matches.length; ++n) {
    const match = (first + n * direction + 2 * matches.length) % matches.length;
    if (!matches[match].isShown()) continue;
    matches[match].go();
    visited = {match, selection: selection()};
    return;
  }
}
