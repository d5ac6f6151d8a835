import { expect, type Locator, type Page } from "@playwright/test";
import type { Credentials } from "./clients";

/** Finds and operates the console's controls by their accessible names. */
export class Ui {
  readonly dialog: Locator;
  readonly main: Locator;
  readonly notifications: Locator;
  readonly records: Locator;
  /** The value column of the record list. */
  readonly values: Locator;

  constructor(
    private readonly page: Page,
    private readonly baseUrl: string,
  ) {
    this.dialog = page.getByRole("dialog");
    this.main = page.getByRole("main");
    this.notifications = page.getByRole("status", { name: "Notifications" });
    this.records = page.locator("tr.record");
    this.values = page.locator(".record-value");
  }

  async open(pageName: string, params: Record<string, string> = {}) {
    const url = new URL(pageName, this.baseUrl);
    url.search = new URLSearchParams(params).toString();
    await this.page.goto(url.href);
  }

  async logIn({ username, password }: Credentials) {
    await this.field("User").fill(username);
    await this.field("Password").fill(password);
    await this.button("Log in").click();
  }

  button(name: string, scope: Locator | Page = this.page): Locator {
    return scope.getByRole("button", { name, exact: true });
  }

  link(name: string, scope: Locator | Page = this.page): Locator {
    return scope.getByRole("link", { name, exact: true });
  }

  field(label: string, scope: Locator | Page = this.page): Locator {
    return scope.getByLabel(label, { exact: true }).and(this.page.locator("input, select, textarea"));
  }

  /** A block of code, such as a record's value. */
  code(label: string): Locator {
    return this.page.getByRole("group", { name: label, exact: true }).and(this.page.locator("pre"));
  }

  rows(table: string): Locator {
    return this.page.getByRole("table", { name: table, exact: true }).locator("> tbody > tr");
  }

  /** The cells of the row that contains the text. */
  cells(table: string, hasText: string | RegExp = ""): Locator {
    return this.rows(table).filter({ hasText }).locator("> td");
  }

  stat(label: string): Locator {
    return this.page.locator(`.stats dt:text-is("${label}") + dd`);
  }

  /** Sets the fields of the open dialog by label. */
  async fill(values: Record<string, string>) {
    for (const [label, value] of Object.entries(values)) {
      const field = this.field(label, this.dialog).last();
      if (await field.evaluate((element) => element instanceof HTMLSelectElement)) await field.selectOption(value);
      else await field.fill(value);
    }
  }

  /** Submits the open dialog and waits until the change has succeeded. */
  async confirm(label: string) {
    await this.button(label, this.dialog).click();
    await expect(this.dialog).toBeHidden();
  }

  async expandRecord(index = 0) {
    await this.records.nth(index).getByRole("button").click();
  }

  /** Waits until the view and any dialog have loaded their data. */
  async loaded() {
    await expect(this.page.locator("h1")).toBeVisible();
    await expect(this.page.locator(".spinner")).toHaveCount(0);
  }

  /** By how many pixels the page or its dialog is wider than the window. */
  horizontalOverflow(): Promise<number> {
    const excess = (elements: Element[]) =>
      Math.max(...elements.map((element) => element.scrollWidth - element.clientWidth));
    return this.page.locator("html, dialog").evaluateAll(excess);
  }
}
