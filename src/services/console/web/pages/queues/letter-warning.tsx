/** Names the groups and queues that have open dead letters, with links to them. */
import type { OpenLetters } from "../../../../../client/admin/diagnosis/types.js"
import { useCall } from "../../kit/api.js"
import { countText } from "../../kit/format.js"
import { Note } from "../../kit/layout.js"
import { href } from "../../kit/router.js"

/** Each call reads the letters. */
const lettersRefreshMs = 30_000
const linksMax = 20

function Links({ title, all }: { readonly title: string; readonly all: readonly OpenLetters[] }) {
  return (
    <div class="row">
      <strong>{title}</strong>
      {all.slice(0, linksMax).map(({ group, topic, count, hasMore }) => (
        <a key={`${topic} ${group}`} href={href(["groups", group], { tab: "dead letters", letters: topic })}>
          {group}
          {count > 0 && ` (${countText(count)}${hasMore ? "+" : ""})`}
        </a>
      ))}
      {all.length > linksMax && <span>and {countText(all.length - linksMax)} more</span>}
    </div>
  )
}

export function LetterWarning() {
  const all = useCall("letters.count", {}, lettersRefreshMs).data ?? []
  if (all.length === 0) return null
  const [open, unknown] = [all.filter(({ count }) => count > 0), all.filter(({ count }) => count === 0)]
  return (
    <Note tone={open.length > 0 ? "warn" : undefined}>
      {open.length > 0 && <Links title="Dead letters that are not sent back:" all={open} />}
      {unknown.length > 0 && <Links title="Dead letters that could not be counted:" all={unknown} />}
    </Note>
  )
}
