/** Shows the login, or the navigation and the page that the address names. */
import type { ComponentChildren } from "preact"
import { useEffect, useErrorBoundary, useMemo, useRef } from "preact/hooks"
import type { Access } from "../shared/session.js"
import { AccessContext, ClusterName } from "./kit/access.js"
import { useCall, whenLoggedOut } from "./kit/api.js"
import { keepForLogin, restoreAfterLogin } from "./kit/kept.js"
import { Failed, Loaded, Page } from "./kit/layout.js"
import { Notices } from "./kit/notices.js"
import { href, useLocation } from "./kit/router.js"
import { ThemeChoice } from "./kit/theme.js"
import { Login, logOut } from "./login.js"
import { sections } from "./sections.js"

export function App() {
  const session = useCall("session.describe", {})
  useEffect(() => whenLoggedOut(session.reload), [session.reload])
  const { access, methods = [] } = session.data ?? {}
  if (access) return <Console access={access} />
  return (
    <main class="alone">
      <Loaded result={session}>{() => <Login methods={methods} />}</Loaded>
    </main>
  )
}

function Console({ access }: { readonly access: Access }) {
  // Before the first page reads its values.
  useMemo(() => restoreAfterLogin(access.user), [access.user])
  useEffect(() => whenLoggedOut(() => keepForLogin(access.user)), [access.user])
  const [first = "", name] = useLocation().path
  const section = sections.find(({ path }) => path === first)
  // Behind a forwarded port, all clusters have the same address.
  const id = useCall("cluster.id", {}).data
  const main = useRef<HTMLElement>(null)
  const place = `${first}/${name}`
  const shown = useRef(place)
  useEffect(() => {
    if (shown.current === place) return
    shown.current = place
    // A screen reader continues at the new page.
    main.current!.focus({ preventScroll: true })
    scrollTo(0, 0)
  }, [place])
  const content = name === undefined ? section && <section.List /> : section?.One && <section.One name={name} />
  return (
    <AccessContext.Provider value={access}>
      <header class="top">
        <button type="button" class="skip" onClick={() => main.current!.focus()}>
          Skip to content
        </button>
        <a class="brand" href={href([])} title={`Ottla ${access.version}`}>
          Ottla
        </a>
        <nav aria-label="Pages">
          {sections.map(({ path, title }) => (
            <a key={path} href={href([path])} aria-current={path === first ? "page" : undefined}>
              {title}
            </a>
          ))}
        </nav>
        <div class="row">
          {access.isReadOnly && <span class="badge warn">read-only</span>}
          <ThemeChoice />
          {access.user !== null && (
            <button type="button" onClick={logOut}>
              Log out{access.user && ` ${access.user}`}
            </button>
          )}
        </div>
      </header>
      <main ref={main} tabIndex={-1}>
        <ClusterName.Provider value={id ? `${access.bootstrap} (${id})` : access.bootstrap}>
          <Guarded key={place}>{content ?? <Page title="No such page">Choose a page in the navigation.</Page>}</Guarded>
        </ClusterName.Provider>
      </main>
      <Notices />
    </AccessContext.Provider>
  )
}

/** A defect of one page leaves the navigation usable. */
function Guarded({ children }: { readonly children: ComponentChildren }) {
  const [error] = useErrorBoundary((thrown) => console.error(thrown))
  return error ? <Failed error={{ detail: `this page cannot be shown: ${error}` }} /> : children
}
