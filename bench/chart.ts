/** Draws ratios to Apache Kafka as bars in SVG. */

export interface Bar {
  readonly label: string
  readonly ratio: number
  readonly spread: readonly [lowest: number, highest: number]
}

const size = { width: 760, labels: 370, bars: 330, top: 60, row: 24, bottom: 12 }
const colours = { faster: "#5b9bd5", slower: "#e8a04c", text: "#1f2328" }

/** Title and labels must not have `<` or `&`. */
export function ratioChart(title: string, bars: readonly Bar[]): string {
  const ratioMax = Math.max(1, ...bars.flatMap(({ ratio, spread }) => [ratio, ...spread]))
  const xOf = (ratio: number): number => Math.round(size.labels + (size.bars * ratio) / ratioMax)
  const end = size.top + bars.length * size.row
  const text = (x: number, y: number, anchor: string, content: string): string =>
    `<text x="${x}" y="${y}" text-anchor="${anchor}">${content}</text>`
  const rows = bars.flatMap(({ label, ratio, spread }, index) => {
    const y = size.top + (index + 0.5) * size.row
    return [
      text(size.labels - 8, y + 4, "end", label),
      `<path d="M${size.labels} ${y}H${xOf(ratio)}" stroke="${ratio < 1 ? colours.slower : colours.faster}" stroke-width="16"/>`,
      `<path d="M${xOf(spread[0])} ${y}H${xOf(spread[1])}" stroke="${colours.text}"/>`,
      text(size.width - 16, y + 4, "end", ratio.toFixed(2)),
    ]
  })
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${size.width}" height="${end + size.bottom}" font-family="sans-serif" font-size="13" fill="${colours.text}">`,
    '<rect width="100%" height="100%" fill="#fff"/>',
    `<g font-weight="bold">${text(16, 24, "start", title)}</g>`,
    ...rows,
    text(xOf(1), size.top - 8, "middle", "Apache Kafka = 1"),
    `<path d="M${xOf(1)} ${size.top - 2}V${end}" stroke="${colours.text}" stroke-dasharray="3"/>`,
    "</svg>\n",
  ].join("\n")
}
