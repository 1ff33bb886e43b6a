// An offscreen canvas that caches a drawing. Panning shifts it, so that only the newly exposed edge has to be drawn.
export class CachedLayer {
  constructor() {
    this.canvas = document.createElement('canvas');
    this.previousCanvas = document.createElement('canvas');
    this.cacheKey = '';
    this.position = 0;  // the time-axis position at the left edge
    this.unitsPerPixel = 1;  // in time-axis units and device pixels
  }

  /** @param {number} unitsPerPixel */
  hasSameZoom(unitsPerPixel) { return Math.abs(unitsPerPixel - this.unitsPerPixel) < unitsPerPixel * 1e-9; }

  /**
   * Returns the offset to add to `position` so that the cached image shifts by whole pixels.
   * @param {number} position @param {number} unitsPerPixel
   */
  snapOffset(position, unitsPerPixel) {
    const shift = (position - this.position) / unitsPerPixel;
    return this.hasSameZoom(unitsPerPixel) ? (Math.round(shift) - shift) * unitsPerPixel : 0;
  }

  /**
   * Copies the cached image to `target`, after calling `draw` for the pixel columns that panning has exposed. If the
   * zoom or `cacheKey` has changed, redraws all columns right of `leftEdge`.
   * @param {CanvasRenderingContext2D} target
   * @param {{cacheKey: string, position: number, unitsPerPixel: number, leftEdge: number}} view
   * @param {(context: CanvasRenderingContext2D, from: number, to: number) => void} draw
   */
  drawOnto(target, {cacheKey, position, unitsPerPixel, leftEdge}, draw) {
    const {width, height} = target.canvas;
    const shift = Math.round((position - this.position) / unitsPerPixel);
    const canReuse = cacheKey === this.cacheKey && this.hasSameZoom(unitsPerPixel) &&
      Math.abs(shift) < width - leftEdge;
    if (!canReuse || shift !== 0) {
      [this.canvas, this.previousCanvas] = [this.previousCanvas, this.canvas];
      const context = this.clear(width, height);
      if (canReuse) context.drawImage(this.previousCanvas, -shift, 0);
      const [from, to] = !canReuse ? [leftEdge, width]
        : shift > 0 ? [width - shift, width] : [leftEdge, leftEdge - shift];
      context.save();
      context.beginPath();
      context.rect(from, 0, to - from, height);
      context.clip();
      context.clearRect(from, 0, to - from, height);
      draw(context, from, to);
      context.restore();
      Object.assign(this, {cacheKey, position, unitsPerPixel});
    }
    target.save();
    target.setTransform(1, 0, 0, 1, 0, 0);
    target.drawImage(this.canvas, 0, 0);
    target.restore();
  }

  /** @param {number} width @param {number} height */
  clear(width, height) {
    const {canvas} = this;
    if (canvas.width !== width) canvas.width = width;
    if (canvas.height !== height) canvas.height = height;
    const context = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
    context.clearRect(0, 0, width, height);
    return context;
  }
}
