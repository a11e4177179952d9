/**
 * Decides which topics a client asks for in its metadata requests, and which of them a broker may create.
 *
 * A topic is needed while a consumer reads it or a record waits for it. Only such a topic may be created. Any other
 * topic is left out when its user has closed, or when its metadata has not been read for some time.
 */

/** Kafka's `metadata.max.idle.ms`. */
export const topicIdleMsMax = 300_000

/** Returns the topics that a part of the client needs at this moment. */
export type TopicUser = () => Iterable<string>

export class TopicInterest {
  readonly #topics = new Map<string, { readMs: number }>()
  readonly #users = new Map<TopicUser, { readonly recreates: boolean }>()

  /** `recreates`: its topics may be created also after their deletion. */
  add(user: TopicUser, recreates = false): void {
    this.#users.set(user, { recreates })
  }

  /** The metadata of `used` stays until the next request, so that a user that follows at once need not wait for it. */
  remove(user: TopicUser, used: Iterable<string> = user()): void {
    this.#users.delete(user)
    for (const name of used) if (this.has(name)) this.read(name, Number.NEGATIVE_INFINITY)
  }

  /** The metadata of the topic is read. Returns whether the topic is new. */
  read(name: string, nowMs: number): boolean {
    const known = this.#topics.get(name)
    if (known === undefined) this.#topics.set(name, { readMs: nowMs })
    else known.readMs = nowMs
    return known === undefined
  }

  has(name: string): boolean {
    return this.#topics.has(name)
  }

  forget(name: string): void {
    this.#topics.delete(name)
  }

  names(): string[] {
    return [...this.#topics.keys()]
  }

  isRecreated(name: string): boolean {
    return [...this.#users].some(([user, { recreates }]) => recreates && [...user()].includes(name))
  }

  needed(): Set<string> {
    const needed = new Set<string>()
    for (const user of this.#users.keys()) for (const name of user()) needed.add(name)
    return needed
  }

  /** The topics that are not needed, and were last read before this time. */
  unusedSince(sinceMs: number): Set<string> {
    const needed = this.needed()
    return new Set(this.names().filter((name) => this.#topics.get(name)!.readMs < sinceMs && !needed.has(name)))
  }
}
