// Collects the diagram's labels and draws them last. A label is omitted if it would overlap another label. A label's
// background hides any lines behind it.

/** @typedef {{left: number, top: number, right: number, bottom: number}} Area */
/**
 * @typedef {object} Label
 * @property {string[]} texts alternatives; the first that fits is drawn
 * @property {(width: number) => number[][]} places candidate positions for a text of this width: the x and y
 *     of the middle of its left edge, and optionally an x to draw a leader line to
 * @property {string} colour
 * @property {number} rank labels with a lower rank are placed first
 * @property {string} [font]
 * @property {string} [ground]
 * @property {boolean} [inBox] whether the label may cover operations' boxes
 * @property {Label} [continues] the previous line; if that is omitted, so is this label
 * @property {number} [hides] how many lines the label may hide
 */

export const FONT = '12px system-ui, "DejaVu Sans", sans-serif';
export const SMALL = '11px system-ui, "DejaVu Sans", sans-serif';
export const BOLD = `bold ${FONT}`;
export const RANK = {name: 0, problem: 1, operation: 2, fault: 3, token: 4, term: 5, message: 6, index: 7};

const HALF_HEIGHT = 7;

/** @type {(a: Area, b: Area) => boolean} */
const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;

/** @type {(area: Area & {target?: number}) => Area} */
const withDash = (area) => ({...area, left: Math.min(area.left, area.target ?? Infinity), right: Math.max(area.right, area.target ?? 0)});

/** @param {number[]} line @param {Area} area */
function crosses(line, {left, top, right, bottom}) {
  const x1 = line[0], y1 = line[1], x2 = line[2], y2 = line[3];
  if (Math.max(x1, x2) < left || Math.min(x1, x2) > right || Math.max(y1, y2) < top || Math.min(y1, y2) > bottom) return false;
  if (y1 === y2) return true;
  const above = x1 + (x2 - x1) * (top - y1) / (y2 - y1);
  const below = x1 + (x2 - x1) * (bottom - y1) / (y2 - y1);
  return Math.max(above, below) >= left && Math.min(above, below) <= right;
}

/**
 * Returns a function that lists positions at height `y` for a label between `left` and `right`.
 * @param {number} left @param {number} right @param {number} y
 */
export function along(left, right, y) {
  return (/** @type {number} */ width) => {
    const places = [];
    for (let x = left; x + width <= right && places.length < 24; x += 14) places.push([x, y]);
    return places;
  };
}

export class Labels {
  /** @param {CanvasRenderingContext2D} context */
  constructor(context) {
    this.context = context;
    /** @type {Map<string, number>} cached text widths, since measuring is slower than drawing */
    this.widths = new Map();
    /** @type {Label[]} */ this.wanted = [];
    /** @type {Area[]} areas that labels must avoid */ this.reserved = [];
    /** @type {Area[]} the operations' boxes */ this.boxes = [];
    /** @type {number[][]} segments [x1, y1, x2, y2] that labels avoid if possible */ this.lines = [];
    /** @type {Area[]} */ this.written = [];
  }

  clear() {
    this.wanted = [];
    this.reserved = [];
    this.boxes = [];
    this.lines = [];
    this.written = [];
    if (this.widths.size > 20_000) this.widths.clear();
  }

  /** @param {Label} label */
  add(label) {
    this.wanted.push(label);
    return label;
  }

  /** @param {string} text */
  widthOf(text, font = FONT) {
    let width = this.widths.get(font + text);
    if (width === undefined) {
      this.context.font = font;
      this.widths.set(font + text, width = Math.ceil(this.context.measureText(text).width));
    }
    return width;
  }

  /**
   * Breaks a text at spaces into at most `most` lines. Returns none if it does not fit.
   * @param {string} text @param {string} font @param {number} width @param {number} most
   */
  wrap(text, font, width, most) {
    /** @type {string[]} */
    const lines = [];
    for (const word of text.split(/(?<![→=]|error) /)) {
      const longer = `${lines.at(-1)} ${word}`;
      if (lines.length && this.widthOf(longer, font) <= width) lines[lines.length - 1] = longer;
      else if (lines.length < most && this.widthOf(word, font) <= width) lines.push(word);
      else return [];
    }
    return lines;
  }

  /** @param {number} width @param {number} height @param {(name: string) => string} colour */
  write(width, height, colour) {
    const {context} = this;
    const done = new Set();
    for (const label of this.wanted.sort((a, b) => a.rank - b.rank)) {
      if (label.continues && !done.has(label.continues)) continue;
      for (const text of label.texts) {
        const area = this.findRoom(label, this.widthOf(text, label.font), width, height);
        if (!area) continue;
        done.add(label);
        this.written.push(area);
        context.fillStyle = colour(label.ground ?? '--paper');
        context.fillRect(area.left, area.top, area.right - area.left, area.bottom - area.top);
        context.font = label.font ?? FONT;
        context.fillStyle = colour(label.colour);
        if (area.target !== undefined) {
          this.reserved.push(withDash(area));
          const end = area.target < area.left ? area.left : area.right;
          context.fillRect(Math.min(end, area.target), area.top + HALF_HEIGHT, Math.abs(end - area.target), 1);
        }
        context.fillText(text, area.left + 2, area.top + HALF_HEIGHT + 1);
        break;
      }
    }
  }

  /**
   * Returns the free label position that hides the fewest lines (the first on a tie), or null.
   * @param {Label} label @param {number} textWidth @param {number} width @param {number} height
   */
  findRoom(label, textWidth, width, height) {
    let best = null;
    let fewest = (label.hides ?? Infinity) + 1;
    for (const place of label.places(textWidth)) {
      const [x, y, target] = place.map(Math.round);
      const area = {left: x - 2, top: y - HALF_HEIGHT, right: x + textWidth + 2, bottom: y + HALF_HEIGHT, target};
      if (area.left < 0 || area.top < 0 || area.right > width || area.bottom > height) continue;
      const covers = (/** @type {Area} */ other) => overlap(area, other);
      if (label.rank >= RANK.problem && (this.reserved.some(covers) || (!label.inBox && this.boxes.some(covers)))) continue;
      const {left, right} = withDash(area);
      if (this.written.some((other) => overlap({...area, left: left - 3, right: right + 3}, other))) continue;
      let hidden = 0;
      for (let i = 0; i < this.lines.length && hidden < fewest; ++i) hidden += Number(crosses(this.lines[i], area));
      if (hidden < fewest) [best, fewest] = [area, hidden];
      if (hidden === 0) break;
    }
    return best;
  }
}
