// Collects the diagram's labels and draws them last. A label is omitted if it would overlap another label. A label's
// background hides any lines behind it.

/** @typedef {{left: number, top: number, right: number, bottom: number}} Area */
/**
 * @typedef {object} Label
 * @property {string[]} texts alternatives; the first that fits is drawn
 * @property {(width: number) => number[][]} positions the candidates for a text of this width: the x and y
 *     of the middle of its left edge, and optionally an x to draw a leader line to
 * @property {string} colour
 * @property {number} rank labels with a lower rank are placed first
 * @property {string} [font]
 * @property {string} [background]
 * @property {boolean} [mayCoverBoxes]
 * @property {Label} [previousLine] if that is omitted, so is this label
 * @property {number} [maxHiddenLines]
 */

export const FONT = '12px system-ui, "DejaVu Sans", sans-serif';
export const SMALL_FONT = '11px system-ui, "DejaVu Sans", sans-serif';
export const BOLD_FONT = `bold ${FONT}`;
export const LABEL_RANK = {name: 0, problem: 1, operation: 2, fault: 3, token: 4, term: 5, message: 6, index: 7};

const HALF_LABEL_HEIGHT = 7;

/** @type {(a: Area, b: Area) => boolean} */
const areasOverlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;

/** @type {(area: Area & {leaderX?: number}) => Area} */
const includeLeaderLine = (area) => ({
  ...area, left: Math.min(area.left, area.leaderX ?? Infinity), right: Math.max(area.right, area.leaderX ?? 0),
});

/** @param {number[]} line @param {Area} area */
function lineCrossesArea(line, {left, top, right, bottom}) {
  const x1 = line[0], y1 = line[1], x2 = line[2], y2 = line[3];
  if (Math.max(x1, x2) < left || Math.min(x1, x2) > right || Math.max(y1, y2) < top || Math.min(y1, y2) > bottom) {
    return false;
  }
  if (y1 === y2) return true;
  const xAtTop = x1 + (x2 - x1) * (top - y1) / (y2 - y1);
  const xAtBottom = x1 + (x2 - x1) * (bottom - y1) / (y2 - y1);
  return Math.max(xAtTop, xAtBottom) >= left && Math.min(xAtTop, xAtBottom) <= right;
}

/**
 * Returns a function that lists positions at height `y` for a label between `left` and `right`.
 * @param {number} left @param {number} right @param {number} y
 */
export function positionsAlong(left, right, y) {
  return (/** @type {number} */ width) => {
    const positions = [];
    for (let x = left; x + width <= right && positions.length < 24; x += 14) positions.push([x, y]);
    return positions;
  };
}

export class Labels {
  /** @param {CanvasRenderingContext2D} context */
  constructor(context) {
    this.context = context;
    /** @type {Map<string, number>} cached text widths, since measuring is slower than drawing */
    this.textWidths = new Map();
    /** @type {Label[]} */ this.requested = [];
    /** @type {Area[]} areas that labels must avoid */ this.reservedAreas = [];
    /** @type {Area[]} */ this.operationBoxes = [];
    /** @type {number[][]} segments [x1, y1, x2, y2] that labels avoid if possible */ this.linesToAvoid = [];
    /** @type {Area[]} */ this.drawnAreas = [];
  }

  clear() {
    this.requested = [];
    this.reservedAreas = [];
    this.operationBoxes = [];
    this.linesToAvoid = [];
    this.drawnAreas = [];
    if (this.textWidths.size > 20_000) this.textWidths.clear();
  }

  /** @param {Label} label */
  add(label) {
    this.requested.push(label);
    return label;
  }

  /** @param {string} text */
  widthOf(text, font = FONT) {
    let width = this.textWidths.get(font + text);
    if (width === undefined) {
      this.context.font = font;
      this.textWidths.set(font + text, width = Math.ceil(this.context.measureText(text).width));
    }
    return width;
  }

  /**
   * Breaks a text at spaces into at most `maxLines` lines. Returns none if it does not fit.
   * @param {string} text @param {string} font @param {number} width @param {number} maxLines
   */
  wrap(text, font, width, maxLines) {
    /** @type {string[]} */
    const lines = [];
    for (const word of text.split(/(?<![→=]|error) /)) {
      const longer = `${lines.at(-1)} ${word}`;
      if (lines.length && this.widthOf(longer, font) <= width) lines[lines.length - 1] = longer;
      else if (lines.length < maxLines && this.widthOf(word, font) <= width) lines.push(word);
      else return [];
    }
    return lines;
  }

  /** @param {number} width @param {number} height @param {(name: string) => string} resolveColour */
  drawAll(width, height, resolveColour) {
    const {context} = this;
    const drawnLabels = new Set();
    for (const label of this.requested.sort((a, b) => a.rank - b.rank)) {
      if (label.previousLine && !drawnLabels.has(label.previousLine)) continue;
      for (const text of label.texts) {
        const area = this.findFreeArea(label, this.widthOf(text, label.font), width, height);
        if (!area) continue;
        drawnLabels.add(label);
        this.drawnAreas.push(area);
        context.fillStyle = resolveColour(label.background ?? '--paper');
        context.fillRect(area.left, area.top, area.right - area.left, area.bottom - area.top);
        context.font = label.font ?? FONT;
        context.fillStyle = resolveColour(label.colour);
        if (area.leaderX !== undefined) {
          this.reservedAreas.push(includeLeaderLine(area));
          const end = area.leaderX < area.left ? area.left : area.right;
          context.fillRect(Math.min(end, area.leaderX), area.top + HALF_LABEL_HEIGHT, Math.abs(end - area.leaderX), 1);
        }
        context.fillText(text, area.left + 2, area.top + HALF_LABEL_HEIGHT + 1);
        break;
      }
    }
  }

  /**
   * Returns the free label position that hides the fewest lines (the first on a tie), or null.
   * @param {Label} label @param {number} textWidth @param {number} width @param {number} height
   */
  findFreeArea(label, textWidth, width, height) {
    let best = null;
    let fewestHidden = (label.maxHiddenLines ?? Infinity) + 1;
    for (const position of label.positions(textWidth)) {
      const [x, y, leaderX] = position.map(Math.round);
      const area = {
        left: x - 2, top: y - HALF_LABEL_HEIGHT, right: x + textWidth + 2, bottom: y + HALF_LABEL_HEIGHT, leaderX,
      };
      if (area.left < 0 || area.top < 0 || area.right > width || area.bottom > height) continue;
      const overlapsArea = (/** @type {Area} */ other) => areasOverlap(area, other);
      if (label.rank >= LABEL_RANK.problem &&
          (this.reservedAreas.some(overlapsArea) || (!label.mayCoverBoxes && this.operationBoxes.some(overlapsArea)))) {
        continue;
      }
      const {left, right} = includeLeaderLine(area);
      if (this.drawnAreas.some((other) => areasOverlap({...area, left: left - 3, right: right + 3}, other))) continue;
      let hiddenLines = 0;
      for (let i = 0; i < this.linesToAvoid.length && hiddenLines < fewestHidden; ++i) {
        hiddenLines += Number(lineCrossesArea(this.linesToAvoid[i], area));
      }
      if (hiddenLines < fewestHidden) [best, fewestHidden] = [area, hiddenLines];
      if (hiddenLines === 0) break;
    }
    return best;
  }
}
