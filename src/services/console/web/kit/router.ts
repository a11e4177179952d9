/**
 * Keeps the state of the pages in the address, as `#/topics/orders?tab=settings`.
 *
 * The state is after the `#`, so it works behind a proxy with a prefix, and filters are not in the logs of proxies.
 */
import { useEffect, useState } from "preact/hooks"

export type Params = Readonly<Record<string, string | number | undefined>>

export interface Place {
  readonly path: readonly string[]
  readonly query: URLSearchParams
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

export function currentPlace(): Place {
  const [, path = "", query] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash)!
  return { path: path.replace(/\/$/, "").split("/").map(decoded), query: new URLSearchParams(query) }
}

/** Undefined and empty parameters are omitted. */
export function href(path: readonly (string | number)[], params: Params = {}): string {
  const given = Object.entries(params).flatMap(([name, value = ""]) => (value === "" ? [] : [[name, String(value)]]))
  const query = String(new URLSearchParams(given))
  return `#/${path.map(encodeURIComponent).join("/")}${query && `?${query}`}`
}

/** The address of this page with changed parameters. */
export function hrefWith(changes: Params): string {
  const { path, query } = currentPlace()
  return href(path, { ...Object.fromEntries(query), ...changes })
}

export function navigate(address: string): void {
  location.hash = address
}

/** Changes parameters of this page. `isStep`: the Back button of the browser undoes it. */
export function setParams(changes: Params, isStep = false): void {
  const address = hrefWith(changes)
  if (address === location.hash) return
  history[isStep ? "pushState" : "replaceState"](null, "", address)
  dispatchEvent(new Event("hashchange"))
}

export function useLocation(): Place {
  const [rendered, setHash] = useState(location.hash)
  useEffect(() => {
    const changed = () => setHash(location.hash)
    addEventListener("hashchange", changed)
    if (rendered !== location.hash) changed()
    return () => removeEventListener("hashchange", changed)
  }, [rendered])
  return currentPlace()
}

/** Like `useState`, for a parameter. Its value comes from a link, so it can be any text. */
export function useParam(name: string, initial = ""): [string, (value: string) => void] {
  const value = useLocation().query.get(name) ?? initial
  return [value, (next) => setParams({ [name]: next === initial ? undefined : next })]
}

/** A parameter with one of these values. The first is the default. */
export function useChoice<T extends string>(name: string, values: readonly [T, ...T[]]): [T, (value: T) => void] {
  const [value, set] = useParam(name, values[0])
  return [values.includes(value as T) ? (value as T) : values[0], set]
}
