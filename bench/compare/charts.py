"""Charts as SVG. They have no background, and colours that stand out from white and from black."""
import html
import math
from collections.abc import Mapping, Sequence

from measure import short

INK = "#768390"
COLOURS = ["#2f81f7", "#1f9e77", "#d9730d", "#b061d6"]
WIDTH = 720


def text(x: float, y: float, words: str, anchor: str = "start", more: str = "") -> str:
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}"{more}>{html.escape(words)}</text>'


def box(x: float, y: float, width: float, height: float, colour: str) -> str:
    return f'<rect x="{x:.1f}" y="{y:.1f}" width="{width:.1f}" height="{height:.1f}" fill="{colour}"/>'


def line(x1: float, y1: float, x2: float, y2: float, opacity: float) -> str:
    return f'<path d="M{x1:.1f} {y1:.1f}L{x2:.1f} {y2:.1f}" stroke="{INK}" stroke-opacity="{opacity}"/>'


def picture(title: str, subtitle: str, height: float, parts: list[str]) -> str:
    return "\n".join([
        (f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" '
         f'role="img" font-family="sans-serif" font-size="13" fill="{INK}">'),
        f"<title>{html.escape(title)}</title>", text(8, 22, title, more=' font-size="17" font-weight="bold"'),
        text(8, 42, subtitle), *parts, "</svg>\n"])


def columns(title: str, subtitle: str, groups: Sequence[str], series: Mapping[str, Sequence[float]]) -> str:
    """Each series has a value for each group. The axis begins at 0, and each column is labelled."""
    left, top, bottom = 64, 118, 338
    highest = max(max(values) for values in series.values()) or 1
    power = 10 ** math.floor(math.log10(highest / 5))
    step = next(power * factor for factor in (1, 2, 5, 10) if 5 * power * factor >= highest)
    steps = math.ceil(highest / step)
    parts: list[str] = []
    for i in range(steps + 1):
        y = bottom - (bottom - top) * i / steps
        parts += [line(left, y, WIDTH - 8, y, 0.25 if i else 1), text(left - 6, y + 4, short(i * step), "end")]
    room = (WIDTH - 8 - left) / len(groups)
    width = min(64, 0.88 * room / len(series))
    for i, (name, values) in enumerate(series.items()):
        key_x, key_y = left + 330 * (i % 2), 70 + 20 * (i // 2)
        parts += [box(key_x, key_y - 11, 12, 12, COLOURS[i]), text(key_x + 18, key_y, name)]
        for j, value in enumerate(values):
            x = left + room * (j + 0.5) + width * (i - len(series) / 2)
            height = max(1.5, (bottom - top) * value / (steps * step))
            parts += [box(x + 2, bottom - height, width - 4, height, COLOURS[i]),
                      text(x + width / 2, bottom - height - 5, short(value), "middle",
                           f' font-size="12" font-weight="bold" fill="{COLOURS[i]}"')]
    parts += [text(left + room * (j + 0.5), bottom + 20, group, "middle") for j, group in enumerate(groups)]
    return picture(title, subtitle, bottom + 32, parts)


def ratios(title: str, subtitle: str, values: Mapping[str, float]) -> str:
    """A bar for each ratio, and a line at 1."""
    left, top, row = 400, 58, 28
    unit = (WIDTH - left - 50) / max(1, *values.values())
    bottom = top + row * len(values)
    parts = [line(left + unit, top, left + unit, bottom, 0.6), text(left + unit, bottom + 15, "1", "middle")]
    for i, (name, value) in enumerate(values.items()):
        y = top + row * i
        parts += [text(left - 8, y + 18, name, "end"), box(left, y + 5, unit * value, row - 10, COLOURS[0]),
                  text(left + unit * max(1, value) + 6, y + 18, f"{value:.2f}", more=' font-weight="bold"')]
    return picture(title, subtitle, bottom + 24, parts)
