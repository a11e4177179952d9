/** Replaces a generated section of a page in Markdown. */

/**
 * Returns the page with this section, which replaces the earlier one or is added at the end. `text` has headings of
 * level 3 and below.
 */
export function withSection(page: string, title: string, text: string): string {
  const [head = "", ...sections] = page.split(/^(?=## )/m)
  const own = `## ${title}\n\n${text.trim()}\n`
  const index = sections.findIndex((section) => section.startsWith(`## ${title}\n`))
  if (index < 0) sections.push(own)
  else sections[index] = own
  return [head, ...sections]
    .map((part) => part.trim())
    .join("\n\n")
    .concat("\n")
}
