/** Keeps a limited number of loaded values. Concurrent misses of a key share one load, and a failure is not kept. */

export class LoadingCache<K, V extends object> {
  readonly #loaded = new Map<K, V>()
  readonly #loading = new Map<K, Promise<V>>()

  /** Above `entriesMax`, the value that was loaded first is dropped. */
  constructor(private readonly entriesMax: number) {}

  /** Returns no promise if the value is there. */
  get(key: K, load: () => Promise<V>): V | Promise<V> {
    return this.#loaded.get(key) ?? this.#loading.get(key) ?? this.#load(key, load)
  }

  #load(key: K, load: () => Promise<V>): Promise<V> {
    const loading = load()
      .then((value) => {
        this.#loaded.set(key, value)
        if (this.#loaded.size > this.entriesMax) this.#loaded.delete(this.#loaded.keys().next().value!)
        return value
      })
      .finally(() => this.#loading.delete(key))
    this.#loading.set(key, loading)
    return loading
  }
}
