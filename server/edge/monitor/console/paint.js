// paint: canvases, the colours of the theme for them, and the scale of heat.

export const DARK = matchMedia('(prefers-color-scheme: dark)');

// Lightness changes by equal steps in OKLCH, so equal steps of heat look equal, also in grey and to
// the colour-blind. Cold is near the card's colour in both themes. Stops: [chroma, hue].
const SCALES = {
  light: {
    lightness: [0.98, 0.3],
    stops: [[0.006, -115], [0.055, -92], [0.15, -38], [0.215, 0], [0.185, 18], [0.115, 24]],
  },
  dark: {
    lightness: [0.235, 0.96],
    stops: [[0.022, -96], [0.12, -60], [0.18, -12], [0.185, 32], [0.16, 72], [0.11, 102]],
  },
};
const SHADES = 96;

function shades({ lightness: [cold, hot], stops }) {
  return Array.from({ length: SHADES + 1 }, (_, i) => {
    const at = (i / SHADES) * (stops.length - 1);
    const stop = Math.min(Math.floor(at), stops.length - 2);
    const [chroma, hue] = stops[stop].map((v, k) => v + (stops[stop + 1][k] - v) * (at - stop));

    return `oklch(${cold + ((hot - cold) * i) / SHADES} ${chroma} ${hue})`;
  });
}
const HEAT = { light: shades(SCALES.light), dark: shades(SCALES.dark) };

// The canvas, empty, as sharp as the screen, and measured in CSS pixels. colour(name) is a variable
// of theme.css; heat(0 to 1) is a colour of the scale; snap(x) is the nearest edge of a pixel.
export function surface(canvas) {
  const { width, height } = canvas.getBoundingClientRect();
  const theme = getComputedStyle(document.documentElement);
  const scale = HEAT[DARK.matches ? 'dark' : 'light'];
  const pen = canvas.getContext('2d');
  const ratio = devicePixelRatio;

  canvas.width = Math.round(width * ratio);
  canvas.height = Math.round(height * ratio);
  pen.scale(ratio, ratio);
  return {
    pen,
    width,
    height,
    colour: (name) => theme.getPropertyValue(`--${name}`),
    heat: (level) => scale[Math.round(Math.min(level, 1) * SHADES)],
    snap: (x) => Math.round(x * ratio) / ratio,
  };
}

// The least round number that is not below `value`, and whose half is round too.
export function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * [1, 2, 3, 4, 6, 8, 10].find((factor) => power * factor >= value);
}
