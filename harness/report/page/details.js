// Builds the text panels around the diagram: details of the selection, and message diffs.
import {NONE, OPEN, WORDS, answered, asked, durationText, endOf, eventText, isLost, kindOf, service} from './run.js';
import {timeText, tooOld, tookOf} from './run.js';

/** @typedef {import('./run.js').Run} Run */

/** @param {string} name @param {string} text @param {object} properties */
export function element(name, text = '', properties = {}) {
  const made = Object.assign(document.createElement(name), properties);
  if (text) made.textContent = text;
  return made;
}

/** @type {(text: string, className?: string) => HTMLElement} */
export const paragraph = (text, className = '') => element('p', text, {className});

/** @type {(run: Run, lane: number) => string} */
export const placeName = (run, lane) => lane === NONE ? 'the cluster' : run.lanes[lane];

/** @param {Run} run @param {number} i */
export function describeOperation(run, i) {
  const {lane, at, took, node, outcome, need, index, writes} = run.operations;
  const parts = [paragraph(`${run.lanes[lane[i]]}: ${asked(run, i)}`, 'heading')];
  const noAnswer = run.hasReplies ? 'It got no answer.' : 'This file has no replies.';
  const answer = outcome[i] === OPEN ? noAnswer : answered(run, i) ? `Answer: ${answered(run, i)}` : '';
  if (answer) parts.push(paragraph(answer));
  if (service(run, i)) parts.push(paragraph(`It was ${service(run, i)}.`));
  const old = tooOld(run, i);
  if (old) parts.push(paragraph(`✖ Stale: ${old}. The session had seen index ${need[i]}, and this answer is older.`, 'wrong'));
  if (need[i] && !old) parts.push(paragraph(`The session had seen index ${need[i]}, so the answer must not be older.`));
  if (index[i]) parts.push(paragraph(writes[i] ? `Committed at index ${index[i]}.` : `The answer is as of index ${index[i]}.`));
  const until = took[i] < 0 ? '' : ` to ${timeText(run, endOf(run, i))}`;
  parts.push(paragraph(`${node[i] === NONE ? '' : `At ${run.lanes[node[i]]}, `}${timeText(run, at[i])}${until}`, 'faint'));
  return parts;
}

/** @param {Run} run @param {number} i */
export function eventTitle(run, i) {
  const {from, to} = run.events;
  if (run.groups[i] !== WORDS) return `${placeName(run, from[i])} → ${placeName(run, to[i])}: ${kindOf(run, i)}`;
  const text = eventText(run, i);
  return to[i] === NONE || text.startsWith(`${run.lanes[to[i]]} `) ? text : `${run.lanes[to[i]]}: ${text}`;
}

/** @param {Run} run @param {number} i */
export function describeEvent(run, i) {
  const {at, line} = run.events;
  const parts = [paragraph(eventTitle(run, i), 'heading')];
  if (isLost(run, i)) parts.push(paragraph('✖ This message was lost.', 'wrong'));
  const took = tookOf(run, i) && !isLost(run, i) ? `, ${durationText(tookOf(run, i))} after it was sent` : '';
  parts.push(paragraph(`${timeText(run, at[i])}${took}.${line[i] ? ` Line ${line[i]} of ${run.source}.` : ''}`, 'faint'));
  if (run.groups[i] !== WORDS) parts.push(element('pre', fieldsOnLines(eventText(run, i))));
  return parts;
}

/**
 * Puts each top-level JSON field on its own line. Avoids JSON.parse, which would round or reformat long numbers.
 * @param {string} body
 */
function fieldsOnLines(body) {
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
  const list = element('dl', '', {className: 'diff'});
  for (const {label, parts} of diff) {
    const text = element('dd');
    text.append(...parts.map((part, i) => i % 2 ? element(label === 'actual' ? 'ins' : 'del', part) : part));
    list.append(element('dt', label), text);
  }
  return list;
}
