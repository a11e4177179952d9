/**
 * Holds public names by their owner, and reads and writes them as text.
 *
 * A line has an owner, such as `command topic list`, a colon, and the names that belong to the owner.
 */
export class Names {
  readonly byOwner = new Map<string, Set<string>>()

  static parse(text: string): Names {
    const parsed = new Names()
    for (const line of text.split("\n")) {
      if (line === "" || line.startsWith("#")) continue
      const end = line.indexOf(": ")
      if (end < 0) throw new Error(`this line has no names: ${line}`)
      parsed.add(line.slice(0, end), line.slice(end + 2).split(" "))
    }
    return parsed
  }

  add(owner: string, names: Iterable<string>): void {
    for (const name of names) {
      const known = this.byOwner.get(owner) ?? new Set<string>()
      known.add(name.replaceAll(/\s/g, encodeURIComponent))
      this.byOwner.set(owner, known)
    }
  }

  without(other: Names): Names {
    const rest = new Names()
    for (const [owner, names] of this.byOwner) {
      const missing = [...names].filter((name) => other.byOwner.get(owner)?.has(name) !== true)
      rest.add(owner, missing)
    }
    return rest
  }

  toString(): string {
    const lines = [...this.byOwner].map(([owner, names]) => `${owner}: ${[...names].sort().join(" ")}\n`)
    return lines.sort().join("")
  }
}
