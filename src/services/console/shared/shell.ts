/** Writes commands for a POSIX shell, in which each word stays one argument. */

/** Optional words can be written as `condition && "--flag"`. */
export type Words = readonly (string | number | false | null | undefined | Words)[]

// biome-ignore lint/suspicious/noControlCharactersInRegex: a terminal would act on them when the command is pasted
const controls = /[\x00-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g

export function quoted(word: string): string {
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)) return word
  if (word.search(controls) < 0) return `'${word.replaceAll("'", "'\\''")}'`
  const escaped = word
    .replace(/[\\']/g, "\\$&")
    .replace(controls, (character) => encodeURIComponent(character).replaceAll("%", "\\x"))
  return `$'${escaped}'`
}

const flat = (words: Words): string[] =>
  words.flatMap((word) => {
    if (typeof word === "string" || typeof word === "number") return [String(word)]
    return word ? flat(word) : []
  })

export const commandLine = (words: Words): string => flat(words).map(quoted).join(" ")
