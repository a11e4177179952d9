/**
 * Looks for a text in another one, in a time that is linear in their lengths (Knuth, Morris and Pratt).
 *
 * `includes` can need the product of both lengths, so it gets only the start of the wanted text.
 */
const headLength = 16

/** For each start of the text: the length of its longest shorter start that is also its end. */
function bordersOf(text: string): Int32Array {
  const borders = new Int32Array(text.length)
  for (let [at, length] = [1, 0]; at < text.length; at++) {
    while (length > 0 && text.charCodeAt(at) !== text.charCodeAt(length)) length = borders[length - 1]!
    if (text.charCodeAt(at) === text.charCodeAt(length)) length++
    borders[at] = length
  }
  return borders
}

export function textSearch(wanted: string): (text: string) => boolean {
  if (wanted.length <= headLength) return (text) => text.includes(wanted)
  const head = wanted.slice(0, headLength)
  let borders: Int32Array | undefined
  return (text) => {
    for (let [at, matched] = [0, 0]; at < text.length; at++) {
      if (matched === 0) at = text.indexOf(head, at)
      if (at < 0) return false
      borders ??= bordersOf(wanted)
      const code = text.charCodeAt(at)
      while (matched > 0 && code !== wanted.charCodeAt(matched)) matched = borders[matched - 1]!
      if (code === wanted.charCodeAt(matched) && ++matched === wanted.length) return true
    }
    return false
  }
}
