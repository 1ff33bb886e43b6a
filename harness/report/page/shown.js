// Holds the user's filters, and which events and operations pass them.
import {GROUPS, HEARTBEATS_GROUP, NONE, TEXT_GROUP, drawnEndTimeOf, operationsInvolvedIn, kindOf} from './run.js';
import {messagesOf, wrongMessageOf} from './run.js';
import {makeLinearScale, makeFoldedScale} from './scale.js';

export class ShownItems {
  /** @param {import('./run.js').Run} run */
  constructor(run) {
    this.run = run;
    const onlyHeartbeats = run.eventGroups.every((group) => group === HEARTBEATS_GROUP || group === TEXT_GROUP);
    this.groups = GROUPS.map((_, group) => group !== HEARTBEATS_GROUP || onlyHeartbeats);
    this.foldsIdleTime = true;
    /** @type {import('./run.js').Problem | null} the selected problem */
    this.problem = null;
    this.onlyProblem = false;

    // update() derives the fields below from the filters.
    /** @type {number[]} of the selected problem */
    this.involvedOperations = [];
    /** @type {number[]} */
    this.involvedEvents = [];
    this.events = new Uint8Array(run.eventGroups.length);
    this.operations = new Uint8Array(run.operations.at.length);
    // For each event.
    this.shownCountBefore = new Uint32Array(run.eventGroups.length + 1);
    this.scale = makeLinearScale(run);
    /** @type {Float64Array} for each operation */
    this.startPositions = new Float64Array(0);
    this.endPositions = new Float64Array(0);
    this.version = 0;
  }

  // Recomputes the derived fields. Call it after changing a filter.
  update() {
    const {run, problem, events, operations} = this;
    this.involvedOperations = problem ? operationsInvolvedIn(run, problem) : [];
    const wrongMessage = problem ? wrongMessageOf(run, problem) : NONE;
    this.involvedEvents = this.involvedOperations.flatMap((operation) => messagesOf(run, operation));
    if (wrongMessage !== NONE && !this.involvedEvents.includes(wrongMessage)) this.involvedEvents.push(wrongMessage);
    run.eventGroups.forEach((group, i) => {
      events[i] =
        Number(this.groups[group] && (!this.onlyProblem || (group === TEXT_GROUP && kindOf(run, i) !== 'log')));
    });
    for (const i of this.involvedEvents) events[i] = 1;
    events.forEach((isShown, i) => { this.shownCountBefore[i + 1] = this.shownCountBefore[i] + isShown; });
    operations.fill(Number(!this.onlyProblem));
    for (const i of this.involvedOperations) operations[i] = 1;
    this.scale = this.foldsIdleTime ? makeFoldedScale(run, events, operations) : makeLinearScale(run);
    this.startPositions = this.scale.positionsOf(run.operations.at);
    this.endPositions = run.operations.at.map((_, i) => this.scale.positionOf(drawnEndTimeOf(run, i)));
    ++this.version;
  }
}
