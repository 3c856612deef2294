// cursor: the place in a picture at which the reader points, by mouse, finger or arrow keys.
import { h, speak } from './dom.js';
import { css } from './parts.js';

const MOVES = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
const LEAPS = 16; // with Shift, so many presses cross the picture

const clamp = (value, n) => Math.max(0, Math.min(n - 1, value));

export class Cursor {
  #at = null;
  #size = [0, 0];

  // redraw() shows the picture again, and returns what it says about the place. locate(x, y, box)
  // gives [column, row] for shares of the width and height; without it the picture is a grid.
  constructor(element, redraw, locate) {
    const move = (at) => {
      this.#at = at;
      return redraw();
    };
    const point = ({ clientX, clientY }) => {
      const box = element.getBoundingClientRect();
      const shares = [(clientX - box.left) / box.width, (clientY - box.top) / box.height];

      move(locate ? locate(...shares, box) : shares.map((v, i) => Math.floor(v * this.#size[i])));
    };

    this.start = [0, 0]; // where the keys begin
    element.addEventListener('pointerdown', point);
    element.addEventListener('pointermove', point);
    element.addEventListener('pointerleave', (e) => e.pointerType === 'mouse' && move(null));
    element.addEventListener('pointercancel', () => move(null));
    element.addEventListener('blur', () => move(null));
    element.addEventListener('focus', () => this.#at ?? speak(move(this.start)));
    element.addEventListener('keydown', (event) => {
      const at = this.#after(event);

      if (at === undefined) return;
      event.preventDefault();
      speak(move(at));
    });
  }

  // [column, row] in a picture that now has this size, or null.
  within(columns, rows = 1) {
    this.#size = [columns, rows];
    if (!this.#at || !columns || !rows) return null;
    this.#at = this.#at.map((value, i) => clamp(value, this.#size[i]));
    return this.#at;
  }

  // Where a key leads; undefined if it is not ours.
  #after({ key, shiftKey, altKey, ctrlKey, metaKey }) {
    const at = this.#at ?? this.start;

    if (altKey || ctrlKey || metaKey) return undefined;
    if (key === 'Escape') return null;
    if (key === 'Home' || key === 'End') return [key === 'Home' ? 0 : Infinity, at[1]];
    return MOVES[key]?.map((step, i) => (
      at[i] + step * (shiftKey ? Math.ceil(this.#size[i] / LEAPS) : 1)));
  }
}

// Some lines in a box, above or below a point of the picture, and never beyond its sides.
export function tip(x, y, lines) {
  const lift = y > 0.4 ? 'calc(-100% - 14px)' : '14px';

  return h('div.tip',
    { style: { left: css(x), top: css(y), transform: `translate(${css(-x)}, ${lift})` } }, lines);
}
