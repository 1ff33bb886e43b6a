// Draws an overview strip of latency and availability over the whole run, with a frame around the visible part.
import {SMALL_FONT} from './labels.js';
import {NONE, OUTCOME_UNANSWERED, durationText} from './run.js';

const BIN_WIDTH = 4;

export class OverviewStrip {
  /** @param {HTMLCanvasElement} canvas @param {import('./picture.js').Picture} picture */
  constructor(canvas, picture) {
    this.canvas = canvas;
    this.picture = picture;
    // The cached strip, without the frame around the visible part.
    this.cachedCanvas = document.createElement('canvas');
    this.cacheKey = '';
    this.caption = '';
  }

  /** @param {number} x */
  positionAtX(x) { return (x - this.picture.gutterWidth) / this.picture.plotWidth * this.picture.scale.width; }
  /** @param {number} position */
  xOfPosition(position) {
    return this.picture.gutterWidth + position / this.picture.scale.width * this.picture.plotWidth;
  }

  draw() {
    const {picture, canvas} = this;
    const {pixelRatio, width, gutterWidth} = picture;
    const height = canvas.clientHeight;
    if (!width || !height) return;
    const [context, cachedContext] =
      /** @type {CanvasRenderingContext2D[]} */ ([canvas.getContext('2d'), this.cachedCanvas.getContext('2d')]);
    const cacheKey = [width, height, pixelRatio, picture.colour('--paper'), picture.shown.version].join();
    if (cacheKey !== this.cacheKey) {
      for (const target of [canvas, this.cachedCanvas]) {
        Object.assign(target, {width: Math.round(width * pixelRatio), height: Math.round(height * pixelRatio)});
      }
      cachedContext.scale(pixelRatio, pixelRatio);
      this.drawBins(cachedContext, height);
      this.cacheKey = cacheKey;
    }
    context.setTransform(1, 0, 0, 1, 0, 0);
    context.clearRect(0, 0, canvas.width, canvas.height);
    context.drawImage(this.cachedCanvas, 0, 0);
    context.scale(pixelRatio, pixelRatio);
    const left = Math.max(gutterWidth, Math.min(width - 7, this.xOfPosition(picture.left)));
    const right = Math.max(left + 7, Math.min(width, this.xOfPosition(picture.right)));
    context.fillStyle = picture.colour('--fold');
    context.globalAlpha = 0.6;
    context.fillRect(gutterWidth, 14, left - gutterWidth, height);
    context.fillRect(right, 14, width - right, height);
    context.globalAlpha = 1;
    context.strokeStyle = picture.colour('--ink');
    context.strokeRect(left + 0.5, 14.5, right - left - 1, height - 15);
  }

  // Sorts the shown operations into bins of a few pixels, by request time.
  binOperations() {
    const {run, scale, plotWidth, shown} = this.picture;
    const {at, took, outcome} = run.operations;
    const bins = Array.from({length: Math.ceil(plotWidth / BIN_WIDTH)},
      () => ({requestCount: 0, replyCount: 0, maxLatency: 0}));
    for (let i = 0; i < at.length; ++i) {
      if (!shown.operations[i]) continue;
      const bin =
        bins[Math.min(bins.length - 1, Math.max(0, Math.floor(scale.positionOf(at[i]) / scale.width * bins.length)))];
      ++bin.requestCount;
      if (outcome[i] !== OUTCOME_UNANSWERED) ++bin.replyCount;
      bin.maxLatency = Math.max(bin.maxLatency, took[i]);
    }
    return bins;
  }

  /** @param {CanvasRenderingContext2D} context @param {number} height */
  drawBins(context, height) {
    const {picture} = this;
    const {run} = picture;
    const bins = this.binOperations();
    const overallMaxLatency = bins.reduce((slowest, index) => Math.max(slowest, index.maxLatency), 0);
    const baseY = height - 11;
    bins.forEach(({requestCount, replyCount, maxLatency}, index) => {
      if (!requestCount) return;
      const x = picture.gutterWidth + index * picture.plotWidth / bins.length;
      const barHeight = overallMaxLatency ? Math.log1p(maxLatency) / Math.log1p(overallMaxLatency) * (baseY - 18) : 0;
      const answeredHeight = 7 * replyCount / requestCount;
      context.fillStyle = picture.colour('--read');
      context.fillRect(x, baseY - barHeight, BIN_WIDTH - 1, barHeight);
      context.fillStyle = picture.colour('--token');
      context.fillRect(x, height - 2 - answeredHeight, BIN_WIDTH - 1, answeredHeight);
      context.fillStyle = picture.colour('--wrong');
      context.fillRect(x, height - 9, BIN_WIDTH - 1, 7 - answeredHeight);
    });
    context.fillStyle = picture.colour('--wrong');
    for (const {at} of run.problems) {
      if (at !== NONE) context.fillRect(this.xOfPosition(picture.scale.positionOf(at)) - 2, 14, 3, height);
    }
    const title = `The whole run${run.hasTimes ? `, ${durationText(run.end - run.begin)}` : ''}`;
    const latency =
      `${title}. Blue: latency${run.hasTimes && overallMaxLatency ? `, up to ${durationText(overallMaxLatency)}` : ''}`;
    const captions = overallMaxLatency ? [`${latency}. Green: answered. Red: not answered`, latency, title] : [title];
    this.caption = captions.find((text) => picture.labels.widthOf(text, SMALL_FONT) < picture.plotWidth) ?? '';
    context.font = SMALL_FONT;
    context.fillStyle = picture.colour('--faint');
    context.fillText(this.caption, picture.gutterWidth, 10);
  }
}
