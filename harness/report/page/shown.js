// Holds the user's filters, and which events and operations pass them.
import {GROUPS, HEARTBEATS, NONE, WORDS, drawnEndOf, involvedIn, kindOf, messagesOf, wrongMessageOf} from './run.js';
import {evenScale, foldedScale} from './scale.js';

export class Shown {
  /** @param {import('./run.js').Run} run */
  constructor(run) {
    this.run = run;
    const onlyHeartbeats = run.groups.every((group) => group === HEARTBEATS || group === WORDS);
    this.groups = GROUPS.map((_, group) => group !== HEARTBEATS || onlyHeartbeats);
    this.folds = true;
    /** @type {import('./run.js').Problem | null} the selected problem */
    this.problem = null;
    this.onlyProblem = false;

    // update() derives the fields below from the filters.
    /** @type {number[]} the operations involved in the selected problem */
    this.involved = [];
    /** @type {number[]} */
    this.involvedEvents = [];
    this.events = new Uint8Array(run.groups.length);
    this.operations = new Uint8Array(run.operations.at.length);
    this.before = new Uint32Array(run.groups.length + 1);  // the number of shown events before each event
    this.scale = evenScale(run);
    /** @type {Float64Array} each operation's start position on the time axis */
    this.begins = new Float64Array(0);
    this.ends = new Float64Array(0);
    this.version = 0;
  }

  // Recomputes the derived fields. Call it after changing a filter.
  update() {
    const {run, problem, events, operations} = this;
    this.involved = problem ? involvedIn(run, problem) : [];
    const wrong = problem ? wrongMessageOf(run, problem) : NONE;
    this.involvedEvents = this.involved.flatMap((operation) => messagesOf(run, operation));
    if (wrong !== NONE && !this.involvedEvents.includes(wrong)) this.involvedEvents.push(wrong);
    run.groups.forEach((group, i) => {
      events[i] = Number(this.groups[group] && (!this.onlyProblem || (group === WORDS && kindOf(run, i) !== 'log')));
    });
    for (const i of this.involvedEvents) events[i] = 1;
    events.forEach((shown, i) => { this.before[i + 1] = this.before[i] + shown; });
    operations.fill(Number(!this.onlyProblem));
    for (const i of this.involved) operations[i] = 1;
    this.scale = this.folds ? foldedScale(run, events, operations) : evenScale(run);
    this.begins = this.scale.placesOf(run.operations.at);
    this.ends = run.operations.at.map((_, i) => this.scale.place(drawnEndOf(run, i)));
    ++this.version;
  }
}
