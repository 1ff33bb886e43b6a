// Builds the text panels around the diagram: details of the selection, and message diffs.
import {NONE, OUTCOME_UNANSWERED, TEXT_GROUP, replyText, requestText, durationText, endTimeOf} from './run.js';
import {eventText, isLost, kindOf, serviceText} from './run.js';
import {timeText, stalenessText, transitTimeOf} from './run.js';

/** @typedef {import('./run.js').Run} Run */

/** @param {string} name @param {string} text @param {object} properties */
export function makeElement(name, text = '', properties = {}) {
  const element = Object.assign(document.createElement(name), properties);
  if (text) element.textContent = text;
  return element;
}

/** @type {(text: string, className?: string) => HTMLElement} */
export const makeParagraph = (text, className = '') => makeElement('p', text, {className});

/** @type {(run: Run, lane: number) => string} */
export const laneName = (run, lane) => lane === NONE ? 'the cluster' : run.lanes[lane];

/** Is '' unless the operation is a read with a wrong answer. @param {Run} run @param {number} i */
export function wrongAnswerText(run, i) {
  const {need, outcome, writes, wrong} = run.operations;
  const staleness = stalenessText(run, i);
  if (staleness) return `✖ Stale: ${staleness}. The session had seen index ${need[i]}, and this answer is older.`;
  const isAnsweredRead = !writes[i] && outcome[i] !== OUTCOME_UNANSWERED;
  return wrong[i] && isAnsweredRead ? '✖ This answer is stale, or otherwise wrong.' : '';
}

/** @param {Run} run @param {number} i */
export function describeOperation(run, i) {
  const {lane, at, took, node, outcome, need, index, writes} = run.operations;
  const parts = [makeParagraph(`${run.lanes[lane[i]]}: ${requestText(run, i)}`, 'heading')];
  const noAnswer = run.hasReplies ? 'It got no answer.' : 'This file has no replies.';
  const answer = outcome[i] === OUTCOME_UNANSWERED ? noAnswer : replyText(run, i) ? `Answer: ${replyText(run, i)}` : '';
  if (answer) parts.push(makeParagraph(answer));
  if (serviceText(run, i)) parts.push(makeParagraph(`It was ${serviceText(run, i)}.`));
  if (wrongAnswerText(run, i)) parts.push(makeParagraph(wrongAnswerText(run, i), 'wrong'));
  if (need[i] && !stalenessText(run, i)) {
    parts.push(makeParagraph(`The session had seen index ${need[i]}, so the answer must not be older.`));
  }
  if (index[i]) {
    parts.push(makeParagraph(writes[i] ? `Committed at index ${index[i]}.` : `The answer is as of index ${index[i]}.`));
  }
  const endNote = took[i] < 0 ? '' : ` to ${timeText(run, endTimeOf(run, i))}`;
  parts.push(makeParagraph(`${node[i] === NONE ? '' : `At ${run.lanes[node[i]]}, `}${timeText(run, at[i])}${endNote}`,
    'faint'));
  return parts;
}

/** @param {Run} run @param {number} i */
export function eventTitle(run, i) {
  const {from, to} = run.events;
  if (run.eventGroups[i] !== TEXT_GROUP) {
    return `${laneName(run, from[i])} → ${laneName(run, to[i])}: ${kindOf(run, i)}`;
  }
  const text = eventText(run, i);
  return to[i] === NONE || text.startsWith(`${run.lanes[to[i]]} `) ? text : `${run.lanes[to[i]]}: ${text}`;
}

/** @type {(run: Run, undeliveredMessage: number) => string} */
export const fateOf = (run, i) => run.events.held[i] ? 'held until the end' : 'lost';

/** @param {Run} run @param {number} i */
export function describeEvent(run, i) {
  const {at, line} = run.events;
  const parts = [makeParagraph(eventTitle(run, i), 'heading')];
  if (isLost(run, i)) parts.push(makeParagraph(`✖ This message was ${fateOf(run, i)}.`, 'wrong'));
  const transitNote = transitTimeOf(run, i) && !isLost(run, i)
    ? `, ${durationText(transitTimeOf(run, i))} after it was sent` : '';
  parts.push(makeParagraph(
    `${timeText(run, at[i])}${transitNote}.${line[i] ? ` Line ${line[i]} of ${run.source}.` : ''}`, 'faint'));
  if (run.eventGroups[i] !== TEXT_GROUP) parts.push(makeElement('pre', splitFieldsIntoLines(eventText(run, i))));
  return parts;
}

/**
 * Puts each top-level JSON field on its own line. Avoids JSON.parse, which would round or reformat long numbers.
 * @param {string} body
 */
function splitFieldsIntoLines(body) {
  if (!body.startsWith('{') || !body.endsWith('}')) return body;
  let depth = 0;
  return body.slice(1, -1).replace(/"(?:[^"\\]|\\.)*"|[[\]{}]|, ?/g, (token) => {
    if ('[{'.includes(token)) ++depth;
    if (']}'.includes(token)) --depth;
    return token[0] === ',' && depth === 0 ? '\n' : token;
  });
}

/** @param {import('./run.js').DiffLine[]} diff */
export function describeDiff(diff) {
  const list = makeElement('dl', '', {className: 'diff'});
  for (const {label, parts} of diff) {
    const text = makeElement('dd');
    text.append(...parts.map((part, i) => i % 2 ? makeElement(label === 'actual' ? 'ins' : 'del', part) : part));
    list.append(makeElement('dt', label), text);
  }
  return list;
}
