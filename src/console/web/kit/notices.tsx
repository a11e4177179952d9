/** Shows for some seconds what an action has done. Screen readers announce it. */
import { useEffect, useState } from "preact/hooks"

const shownMs = 6000
let show: (notice: { readonly text: string }) => void = () => {}

export const announce = (text: string): void => show({ text })

export function Notices() {
  const [notice, setNotice] = useState<{ readonly text: string }>()
  show = setNotice
  useEffect(() => {
    const timer = notice && setTimeout(() => setNotice(undefined), shownMs)
    return () => clearTimeout(timer)
  }, [notice])
  return (
    <div class="notices" role="status">
      {notice && <p class="note good">{notice.text}</p>}
    </div>
  )
}
