import { capital } from "../model/words";
import { Commands } from "./common";

export function SignedOut({ why }: { why: string }) {
  return (
    <main class="empty">
      <img src="/console/assets/icon.svg" alt="" width={56} height={56} />
      <h1>Open the console with a link</h1>
      <p role="alert">{capital(why)}.</p>
      <Commands lines={{ "holon ui": "on this machine", "holon ui --link": "for a browser elsewhere" }} />
    </main>
  );
}
