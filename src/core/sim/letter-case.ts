/** Holds the names of a simulated folder by the rule of its file system for letter case. */

/** "ignored": as on macOS and Windows, a name keeps its first spelling. "lowered": names are listed in lower case. */
export type LetterCase = "distinguished" | "ignored" | "lowered"

export const namesBy = <T>(letterCase: LetterCase): Map<string, T> =>
  letterCase === "distinguished" ? new Map() : new CaseIgnoringMap(letterCase === "ignored")

class CaseIgnoringMap<T> extends Map<string, T> {
  constructor(private readonly keepsSpelling: boolean) {
    super()
  }

  #stored(name: string): string {
    const lower = name.toLowerCase()
    return this.keepsSpelling ? ([...this.keys()].find((each) => each.toLowerCase() === lower) ?? name) : lower
  }

  override get(name: string): T | undefined {
    return super.get(this.#stored(name))
  }

  override has(name: string): boolean {
    return super.has(this.#stored(name))
  }

  override set(name: string, value: T): this {
    return super.set(this.#stored(name), value)
  }

  override delete(name: string): boolean {
    return super.delete(this.#stored(name))
  }
}
