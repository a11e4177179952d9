/** Lets the reader choose light or dark colours. The browser stores the choice. */
import { useLayoutEffect, useState } from "preact/hooks"

const key = "ottla-theme"

/** The storage throws an error if the user has disabled it. */
function withStorage<T>(use: (storage: Storage) => T): T | undefined {
  try {
    return use(localStorage)
  } catch {
    return undefined
  }
}

const system = matchMedia("(prefers-color-scheme: dark)")

/** Charts draw with fixed colours, so they need the event `theme` of the window. */
function apply(theme: string): void {
  document.documentElement.dataset.theme = theme === "system" ? (system.matches ? "dark" : "light") : theme
  dispatchEvent(new Event("theme"))
}

let chosen = withStorage((storage) => storage.getItem(key)) ?? "system"
apply(chosen)
system.addEventListener("change", () => apply(chosen))

export function ThemeChoice() {
  const [theme, setTheme] = useState(chosen)
  useLayoutEffect(() => {
    chosen = theme
    apply(theme)
    withStorage((storage) => storage.setItem(key, theme))
  }, [theme])
  return (
    <select aria-label="Colours" value={theme} onChange={(event) => setTheme(event.currentTarget.value)}>
      <option value="system">System colours</option>
      <option value="light">Light</option>
      <option value="dark">Dark</option>
    </select>
  )
}
