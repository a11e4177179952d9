/** Reads and writes the little XML that S3 needs: elements with text, and lists of them. */

const entities: Readonly<Record<string, string>> = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'" }

/** The content of each element with this name. Such elements must not be inside each other. */
export function elements(xml: string, name: string): string[] {
  const [open, close] = [`<${name}>`, `</${name}>`]
  const found: string[] = []
  for (let start = xml.indexOf(open); start >= 0;) {
    const end = xml.indexOf(close, start)
    if (end < 0) break
    found.push(xml.slice(start + open.length, end))
    start = xml.indexOf(open, end)
  }
  return found
}

/** The text of the first element with this name. */
export const textOf = (xml: string, name: string): string | undefined =>
  elements(xml, name)[0]?.replace(/&(?:#x([\da-f]{1,5})|#(\d{1,6})|([a-z]+));/gi, (all, hex, decimal, entity) =>
    entity === undefined
      ? String.fromCodePoint(hex === undefined ? Number(decimal) : Number.parseInt(hex, 16))
      : (entities[entity] ?? all),
  )

/** Whether this is a complete document with this root. */
export const isDocument = (xml: string, root: string): boolean =>
  xml.includes(`</${root}>`) || new RegExp(`<${root}[^<>]*/>`).test(xml)

export const element = (name: string, text: string): string =>
  `<${name}>${text.replaceAll("&", "&amp;").replaceAll("<", "&lt;")}</${name}>`
