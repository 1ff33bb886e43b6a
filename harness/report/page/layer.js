// An offscreen canvas that caches a drawing. Panning shifts it, so that only the newly exposed edge has to be drawn.
export class Layer {
  constructor() {
    this.canvas = document.createElement('canvas');
    this.former = document.createElement('canvas');
    this.looks = '';
    this.place = 0;  // the time-axis position at the left edge
    this.pixel = 1;  // time-axis units per device pixel
  }

  /** @param {number} pixel */
  fits(pixel) { return Math.abs(pixel - this.pixel) < pixel * 1e-9; }

  /**
   * Returns the offset to add to the axis position `place` so that the cached image shifts by whole pixels.
   * @param {number} place @param {number} pixel
   */
  misfit(place, pixel) {
    const shift = (place - this.place) / pixel;
    return this.fits(pixel) ? (Math.round(shift) - shift) * pixel : 0;
  }

  /**
   * Copies the cached image to `target`, after calling `draw` for the pixel columns that panning has exposed. If the
   * zoom or the cache key `looks` has changed, redraws all columns right of `edge`.
   * @param {CanvasRenderingContext2D} target @param {{looks: string, place: number, pixel: number, edge: number}} view
   * @param {(context: CanvasRenderingContext2D, from: number, to: number) => void} draw
   */
  show(target, {looks, place, pixel, edge}, draw) {
    const {width, height} = target.canvas;
    const shift = Math.round((place - this.place) / pixel);
    const keeps = looks === this.looks && this.fits(pixel) && Math.abs(shift) < width - edge;
    if (!keeps || shift !== 0) {
      [this.canvas, this.former] = [this.former, this.canvas];
      const context = this.clear(width, height);
      if (keeps) context.drawImage(this.former, -shift, 0);
      const [from, to] = !keeps ? [edge, width] : shift > 0 ? [width - shift, width] : [edge, edge - shift];
      context.save();
      context.beginPath();
      context.rect(from, 0, to - from, height);
      context.clip();
      context.clearRect(from, 0, to - from, height);
      draw(context, from, to);
      context.restore();
      Object.assign(this, {looks, place, pixel});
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
