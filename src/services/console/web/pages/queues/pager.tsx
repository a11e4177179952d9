/** Links to the first and the next page of a list. The parameter `from` names the first row of a page. */
import { hrefWith, useParam } from "../../kit/router.js"

export function Pager({ next }: { readonly next: string | null }) {
  const [from] = useParam("from")
  if (from === "" && next === null) return null
  return (
    <div class="row">
      {from !== "" && <a href={hrefWith({ from: undefined })}>First page</a>}
      {next !== null && <a href={hrefWith({ from: next })}>Next page</a>}
    </div>
  )
}
