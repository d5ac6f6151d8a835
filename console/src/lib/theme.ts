import { Store } from "./store";

type Theme = "light" | "dark";

const STORAGE_KEY = "pgqueue-console-theme";
const prefersDark = matchMedia("(prefers-color-scheme: dark)");
const systemTheme = (): Theme => (prefersDark.matches ? "dark" : "light");

export const theme = new Store<Theme>(systemTheme());

export function initTheme() {
  const update = () => {
    const stored = withStorage((storage) => storage.getItem(STORAGE_KEY));
    apply(stored === "light" || stored === "dark" ? stored : systemTheme());
  };
  prefersDark.addEventListener("change", update);
  update();
}

/** Switches the theme. After a switch to the system's theme, the console follows the system again. */
export function toggleTheme() {
  const next = theme.get() === "dark" ? "light" : "dark";
  withStorage((storage) => {
    if (next === systemTheme()) storage.removeItem(STORAGE_KEY);
    else storage.setItem(STORAGE_KEY, next);
  });
  apply(next);
}

function apply(next: Theme) {
  document.documentElement.dataset.theme = next;
  theme.set(next);
}

/** Browsers throw on access to `localStorage` if site data is blocked. */
function withStorage<T>(access: (storage: Storage) => T): T | undefined {
  try {
    return access(localStorage);
  } catch {
    return undefined;
  }
}
