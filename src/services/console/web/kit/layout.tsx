/** The parts that all pages consist of: title, tabs, sections, facts, and the states loading, failed and empty. */
import type { ComponentChildren } from "preact"
import { useContext, useEffect } from "preact/hooks"
import type { Failure } from "../../shared/calls.js"
import { ClusterName } from "./access.js"
import type { Result } from "./api.js"
import { timeText, timeZone } from "./format.js"
import { keep, kept, pageScope } from "./kept.js"
import { href, type Params, useLocation } from "./router.js"

interface Parent {
  readonly children?: ComponentChildren
}

export interface PageProps extends Parent {
  readonly title: string
  /** What the title names, such as "Topic". */
  readonly kind?: string
  readonly actions?: ComponentChildren
}

export function Page({ title, kind, actions, children }: PageProps) {
  const cluster = useContext(ClusterName)
  useEffect(() => {
    document.title = [title, cluster, "Ottla"].filter(Boolean).join(" – ")
  }, [title, cluster])
  return (
    <div class="stack">
      <div class="row spread">
        <h1>
          {kind && <small>{kind} </small>}
          <bdi>{title}</bdi>
        </h1>
        {cluster && (
          <span class="cluster" title={cluster}>
            Cluster {cluster}
          </span>
        )}
        <div class="row">{actions}</div>
      </div>
      {children}
    </div>
  )
}

export function Section({ title, actions, children }: Omit<PageProps, "kind">) {
  return (
    <section class="stack">
      <div class="row spread">
        <h2>{title}</h2>
        <div class="row">{actions}</div>
      </div>
      {children}
    </section>
  )
}

/**
 * Shows one of the tabs. The parameter `tab` has its title in lower case; the first tab is the default. A tab opens
 * with the parameters that it had last, such as a search, but without a dialog.
 */
export function Tabs({ tabs }: { readonly tabs: Readonly<Record<string, () => ComponentChildren>> }) {
  const { path, query } = useLocation()
  const titles = Object.keys(tabs)
  const shown = titles.find((title) => title.toLowerCase() === query.get("tab")) ?? titles[0]!
  const scope = pageScope()
  keep(scope, `tab ${shown}`, { ...Object.fromEntries(query), action: undefined, row: undefined })
  return (
    <>
      <nav class="tabs" aria-label="Parts of this page">
        {titles.map((title, index) => (
          <a
            key={title}
            href={href(path, {
              ...(kept(scope, `tab ${title}`) as Params),
              tab: index === 0 ? undefined : title.toLowerCase(),
            })}
            aria-current={title === shown ? "page" : undefined}
          >
            {title}
          </a>
        ))}
      </nav>
      <div key={shown} class="stack">
        {tabs[shown]!()}
      </div>
    </>
  )
}

/** Named values. Undefined ones are omitted. */
export function Facts({ facts }: { readonly facts: Readonly<Record<string, ComponentChildren>> }) {
  return (
    <dl class="facts">
      {Object.entries(facts).map(
        ([name, value]) =>
          value !== undefined && (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{value}</dd>
            </div>
          ),
      )}
    </dl>
  )
}

export type Tone = "good" | "warn" | "bad"

export function Badge({ tone, children }: Parent & { readonly tone?: Tone | undefined }) {
  return <span class={`badge ${tone ?? ""}`}>{children}</span>
}

export function Note({ tone, children }: Parent & { readonly tone?: Tone | undefined }) {
  return <div class={`note stack ${tone ?? ""}`}>{children}</div>
}

export function Failed({ error: { detail, remedy } }: { readonly error: Failure }) {
  return (
    <p class="note bad" role="alert">
      Error: {remedy ? `${detail.replace(/\.$/, "")}; ${remedy}` : detail}
    </p>
  )
}

/** Shows the data of a call when it has arrived, and its error. */
export function Loaded<T>(props: { readonly result: Result<T>; readonly children: (data: T) => ComponentChildren }) {
  const { data, error } = props.result
  return (
    <>
      {error && <Failed error={error} />}
      {data !== undefined && props.children(data)}
      {data === undefined && !error && (
        <p class="loading" aria-busy="true">
          Loading …
        </p>
      )}
    </>
  )
}

/** Says that there is nothing to show. The children say what to do next. */
export function Empty({ title, children }: Parent & { readonly title: string }) {
  return (
    <div class="empty stack">
      <strong>{title}</strong>
      {children}
    </div>
  )
}

/** A time in the reader's zone. The number is its tooltip; `withNumber` also shows it, with the zone. */
export function Time({ ms, withNumber }: { readonly ms: number | null; readonly withNumber?: boolean }) {
  if (ms === null) return <>–</>
  return (
    <span class="time" title={`${ms} (${timeZone})`}>
      {timeText(ms)}
      {withNumber && <span class="muted"> {`${timeZone} (${ms})`}</span>}
    </span>
  )
}
