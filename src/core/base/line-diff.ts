/** Compares two lists of lines, and prints the result as the hunks of a unified diff. */

/** Pairs of lines that are compared. Above it, all lines between the first and the last change count as changed. */
const pairsMax = 16_000_000
const contextLines = 3

/** All lines, each after " ", "-" or "+". */
export function markedLines(from: readonly string[], to: readonly string[]): string[] {
  let start = 0
  while (start < from.length && from[start] === to[start]) start++
  let end = 0
  while (start + end < Math.min(from.length, to.length) && from.at(-1 - end) === to.at(-1 - end)) end++
  const [old, next] = [from.slice(start, from.length - end), to.slice(start, to.length - end)]
  const width = next.length + 1
  const isSmall = old.length * next.length <= pairsMax
  // The length of the longest common subsequence of each two remainders.
  const common = new Uint16Array(isSmall ? (old.length + 1) * width : 0)
  const at = (i: number, j: number): number => common[i * width + j] ?? 0
  for (let i = old.length - 1; isSmall && i >= 0; i--)
    for (let j = next.length - 1; j >= 0; j--)
      common[i * width + j] = old[i] === next[j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1))
  const lines = from.slice(0, start).map((line) => ` ${line}`)
  for (let [i, j] = [0, 0]; i < old.length || j < next.length;) {
    if (old[i] === next[j]) {
      lines.push(` ${old[i++]}`)
      j++
    } else if (j === next.length || (i < old.length && at(i + 1, j) >= at(i, j + 1))) lines.push(`-${old[i++]}`)
    else lines.push(`+${next[j++]}`)
  }
  return lines.concat(from.slice(from.length - end).map((line) => ` ${line}`))
}

/** Empty if the lists are equal. */
export function diffLines(from: readonly string[], to: readonly string[]): string[] {
  const lines = markedLines(from, to)
  const isShown = (index: number): boolean =>
    lines.slice(Math.max(0, index - contextLines), index + contextLines + 1).some((line) => line[0] !== " ")
  const hunks: { readonly old: number; readonly next: number; readonly lines: string[] }[] = []
  let [old, next, wasShown] = [1, 1, false]
  for (const [index, line] of lines.entries()) {
    const shown = isShown(index)
    if (shown && !wasShown) hunks.push({ old, next, lines: [] })
    if (shown) hunks.at(-1)!.lines.push(line)
    wasShown = shown
    if (line[0] !== "+") old++
    if (line[0] !== "-") next++
  }
  return hunks.flatMap(({ old, next, lines }) => {
    const without = (mark: string): number => lines.filter((line) => line[0] !== mark).length
    return [`@@ -${old},${without("+")} +${next},${without("-")} @@`, ...lines]
  })
}
