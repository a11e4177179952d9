/**
 * Draws pairs of bars in SVG, each pair with its own scale, and describes them in words.
 *
 * The picture has one column, so that it fits a phone. It has its own background, because an image gets the colour
 * scheme of the system, and the page around it can have another.
 */

export interface Pair {
  readonly name: string
  readonly load: string
  readonly better: "more" | "less"
  readonly unit: string
  readonly own: number
  readonly peer: { readonly name: string; readonly value: number }
  /** A line below the bars. */
  readonly remark?: string
}

const size = { width: 440, margin: 16, names: 104, bars: 164, bar: 14, line: 20, gap: 16 }
const style = `text{fill:#1f2328}.card{fill:#fff;stroke:#d1d9e0}.own{fill:#0969da}.peer{fill:none;stroke:#59636e;stroke-width:1.5}.minor{fill:#59636e}
@media(prefers-color-scheme:dark){text{fill:#f0f6fc}.card{fill:#151b23;stroke:#3d444d}.own{fill:#4493f8}.peer{stroke:#b7bdc8}.minor{fill:#b7bdc8}}`

/** More digits would only show the noise. */
export const shown = (value: number): string => Number(value.toPrecision(2)).toLocaleString("en-US")

export function pairsText(pairs: readonly Pair[]): string {
  const sentences = pairs.map(({ name, load, better, unit, own, peer, remark }) => {
    const values = `Ottla ${shown(own)} ${unit}, ${peer.name} ${shown(peer.value)} ${unit}`
    return `${name} (${load}; ${better} is better): ${values}.${remark === undefined ? "" : ` ${remark}.`}`
  })
  return sentences.join(" ")
}

/** Returns a function for each line, which draws it on a baseline. */
function linesOf({ name, load, better, unit, own, peer, remark }: Pair): ((y: number) => string)[] {
  const text = (y: number, content: string, more = "", x = size.margin): string =>
    `<text x="${x}" y="${y}"${more}>${content}</text>`
  const bar = (label: string, value: number, kind: string) => (y: number) => {
    const [x, width] = [size.margin + size.names, Math.round((size.bars * value) / Math.max(own, peer.value))]
    const shape = `<rect class="${kind}" x="${x}" y="${y - size.bar + 2}" width="${width}" height="${size.bar}"/>`
    return text(y, label) + shape + text(y, `${shown(value)} ${unit}`, "", x + width + 6)
  }
  const minor = (content: string) => (y: number) => text(y, content, ' class="minor" font-size="13"')
  return [
    (y) =>
      text(y, name, ' font-weight="bold" font-size="15"') +
      text(y, `${better} is better`, ' text-anchor="end" font-style="italic"', size.width - size.margin),
    minor(load),
    bar("Ottla", own, "own"),
    bar(peer.name, peer.value, "peer"),
    ...(remark === undefined ? [] : [minor(remark)]),
  ]
}

/** The texts must not have `<` or `&`. */
export function pairsChart(pairs: readonly Pair[]): string {
  const lines: string[] = []
  let y = size.margin / 2
  for (const pair of pairs) {
    for (const draw of linesOf(pair)) {
      y += size.line
      lines.push(draw(y))
    }
    y += size.gap
  }
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${size.width}" height="${y}" viewBox="0 0 ${size.width} ${y}" role="img" font-family="Helvetica, Arial, sans-serif" font-size="14">`,
    `<title>Ottla's speed</title><desc>${pairsText(pairs)}</desc>`,
    `<style>${style}</style>`,
    `<rect class="card" x="0.5" y="0.5" width="${size.width - 1}" height="${y - 1}" rx="6"/>`,
    ...lines,
    "</svg>\n",
  ].join("\n")
}
