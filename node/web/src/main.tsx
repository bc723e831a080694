// Signs in with the link in the address, if there is one, and starts the page.
import { render } from "preact";
import { messageOf, session } from "./api/http";
import { App } from "./app";
import { SignedOut } from "./parts/signed-out";
import { restoreTheme } from "./parts/theme";

const linkInAddress = () => /^#link=([^&]*)&?(.*)/.exec(location.hash);

async function signIn() {
  const [, link, page = ""] = linkInAddress() ?? [];
  if (link === undefined) return session("GET");
  history.replaceState(null, "", `/#${page}`);
  try {
    return await session("POST", { link });
  } catch (error) {
    // A link that is opened a second time in the same browser finds its session.
    return session("GET").catch(() => {
      throw error;
    });
  }
}

addEventListener("hashchange", () => {
  if (linkInAddress()) location.reload();
});
restoreTheme();
const page = await signIn().then(
  ({ writable }) => <App writable={writable} />,
  (error: unknown) => <SignedOut why={messageOf(error)} />,
);
render(page, document.getElementById("app") ?? document.body);
