/** Saves text as a file of the reader. */

/** The browser needs the address until the download has begun. */
const keptMs = 60_000

export function download(name: string, parts: readonly string[]): void {
  const address = URL.createObjectURL(new Blob([...parts], { type: "application/octet-stream" }))
  Object.assign(document.createElement("a"), { href: address, download: name.replace(/[^\w.-]+/g, "-") }).click()
  setTimeout(() => URL.revokeObjectURL(address), keptMs)
}
