//! A WebDriver wrapper for browser tests. Requires `chromium` and `chromedriver`.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{Ipv4Addr, TcpStream};
use std::process::{Child, Command, Stdio};

use fantoccini::elements::Element;
use fantoccini::key::Key;
use fantoccini::wd::{Capabilities, WindowHandle};
use fantoccini::{Client, ClientBuilder, Locator};
use hyper_util::client::legacy::connect::HttpConnector;
use serde_json::{Value, json};

use crate::support::{WAIT_TIMEOUT, World, http, token, wait_for};

/// A browser session with its own profile.
pub struct Browser {
    driver: Client,
    first_window: WindowHandle,
    address: String,
    process: Child,
    port: u16,
}

impl Drop for Browser {
    fn drop(&mut self) {
        // A graceful shutdown also closes the browser, which a kill would leak.
        let mut driver = TcpStream::connect((Ipv4Addr::LOCALHOST, self.port)).expect("the driver is there");
        driver.write_all(b"GET /shutdown HTTP/1.1\r\nhost: localhost\r\n\r\n").expect("it is told to end");
        self.process.wait().expect("it ends");
    }
}

/// The browser's window size and JavaScript setting.
#[derive(Debug, Clone, Copy)]
pub struct BrowserOptions {
    pub width: u32,
    pub height: u32,
    pub script: bool,
}

pub const DESKTOP: BrowserOptions = BrowserOptions { width: 1280, height: 900, script: true };
pub const LAPTOP: BrowserOptions = BrowserOptions { height: 720, ..DESKTOP };
pub const PHONE: BrowserOptions = BrowserOptions { width: 390, height: 800, script: true };

/// Starts chromedriver and returns its port.
///
/// With `--port=0` it takes a free port on `::1`, then binds the same number on `127.0.0.1` and exits if another socket
/// has it. Only that failure is retried.
fn start_chromedriver() -> (Child, u16) {
    let mut output = String::new();
    for _ in 0..20 {
        let mut process = Command::new("chromedriver")
            .arg("--port=0")
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("chromedriver is there: `just test-browser` installs it");
        output.clear();
        let lines = BufReader::new(process.stdout.take().unwrap()).lines();
        let port = lines.map_while(Result::ok).find_map(|line| {
            output.extend([&line, "\n"]);
            let (_, port) = line.split_once("successfully on port ")?;
            port.trim_end_matches('.').parse().ok()
        });
        if let Some(port) = port {
            return (process, port);
        }
        let status = process.wait().expect("chromedriver has exited");
        assert!(output.contains("port not available"), "chromedriver failed to start ({status}):\n{output}");
    }
    panic!("chromedriver found no free port:\n{output}");
}

impl Browser {
    /// Opens a blank window.
    pub async fn open(world: &World, looks: BrowserOptions) -> Self {
        let (process, port) = start_chromedriver();
        let size = format!("--window-size={},{}", looks.width, looks.height);
        let mut arguments = vec![
            "--headless=new",
            "--disable-gpu",
            "--hide-scrollbars",
            "--disable-quic",
            "--no-first-run",
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
            &size,
        ];
        // Chromium's sandbox refuses to run as root.
        arguments.extend(rustix::process::geteuid().is_root().then_some("--no-sandbox"));
        let mut options = json!({ "args": arguments });
        if !looks.script {
            options["prefs"] = json!({ "profile.managed_default_content_settings.javascript": 2 });
        }
        let timeouts = json!({ "script": 5 * WAIT_TIMEOUT.as_millis() });
        let driver = ClientBuilder::new(HttpConnector::new())
            .capabilities(Capabilities::from_iter([
                ("goog:chromeOptions".to_owned(), options),
                ("timeouts".to_owned(), timeouts),
            ]))
            .connect(&format!("http://127.0.0.1:{port}"))
            .await
            .expect("a browser");
        // Drop ends the session.
        driver.persist().await.expect("a session");
        let first_window = driver.window().await.expect("a window");
        let browser = Self { driver, first_window, address: world.daemon().address.clone(), process, port };
        // A window has a minimum width, and its height includes the toolbar.
        browser.resize(looks, looks.height.into()).await;
        browser
    }

    /// Opens a window and signs in as `user`.
    pub async fn signed_in(world: &World, user: &str, looks: BrowserOptions) -> Self {
        let browser = Self::open(world, looks).await;
        browser.goes_to("/app").await;
        browser.types("#token", &token(user)).await;
        browser.clicks("button.primary").await;
        wait_for("the user is signed in", async || (browser.count(".who").await == 1).then_some(())).await;
        browser
    }

    pub async fn goes_to(&self, path: &str) {
        self.driver.goto(&format!("{}{path}", self.address)).await.expect("the page loads");
    }

    async fn element(&self, css: &str) -> Element {
        wait_for(&format!("{css} is displayed"), async || {
            for element in self.driver.find_all(Locator::Css(css)).await.ok()? {
                if element.is_displayed().await.ok()? {
                    return Some(element);
                }
            }
            None
        })
        .await
    }

    pub async fn clicks(&self, css: &str) {
        // Retry, because a live update may replace the element.
        wait_for(&format!("{css} can be clicked"), async || self.element(css).await.click().await.ok()).await;
    }

    pub async fn types(&self, css: &str, keys: &str) {
        self.element(css).await.send_keys(keys).await.expect("it takes keys");
    }

    /// Replaces the text of a field.
    pub async fn replaces(&self, css: &str, keys: &str) {
        self.element(css).await.clear().await.expect("the field is editable");
        self.types(css, keys).await;
    }

    /// The current value of a field.
    pub async fn value(&self, css: &str) -> String {
        self.element(css).await.prop("value").await.expect("it is a field").unwrap_or_default()
    }

    /// Opens a page in a new window, and switches to it.
    pub async fn opens_window(&self, path: &str) {
        let window = self.driver.new_window(false).await.expect("a window opens").handle;
        self.driver.switch_to_window(window).await.expect("the window exists");
        self.goes_to(path).await;
    }

    pub async fn returns_to_first_window(&self) {
        self.driver.switch_to_window(self.first_window.clone()).await.expect("the window exists");
    }

    /// Presses a key wherever the focus is.
    pub async fn presses(&self, key: Key) {
        self.driver.active_element().await.unwrap().send_keys(&key).await.expect("it takes keys");
    }

    /// Waits until the element matching `css` contains `text`.
    pub async fn shows(&self, css: &str, text: &str) {
        let started = std::time::Instant::now();
        loop {
            let found = self.driver.find(Locator::Css(css)).await;
            let read = match found {
                Ok(element) => element.text().await.unwrap_or_default(),
                Err(_) => String::new(),
            };
            if read.contains(text) {
                return;
            }
            if started.elapsed() > *WAIT_TIMEOUT {
                let page = self.try_eval("return document.querySelector('main').innerText").await;
                panic!(
                    "{css} does not show {text:?}, but {read:?}, on this page: {}",
                    page.unwrap_or_default()
                );
            }
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
    }

    /// Counts the elements that match `css`.
    pub async fn count(&self, css: &str) -> usize {
        self.driver.find_all(Locator::Css(css)).await.expect("a selector").len()
    }

    /// Executes `script` and returns its result.
    pub async fn eval(&self, script: &str) -> Value {
        self.driver.execute(script, Vec::new()).await.expect("it runs")
    }

    /// The same, or `None` while the browser changes pages.
    pub async fn try_eval(&self, script: &str) -> Option<Value> {
        self.driver.execute(script, Vec::new()).await.ok()
    }

    pub async fn forgets_cookies(&self) {
        self.driver.delete_all_cookies().await.expect("they are deleted");
    }

    /// Emulates the `prefers-color-scheme` media feature.
    pub async fn set_dark_mode(&self, dark: bool) {
        let scheme = if dark { "dark" } else { "light" };
        let features = json!({ "features": [{ "name": "prefers-color-scheme", "value": scheme }] });
        self.devtools("Emulation.setEmulatedMedia", features).await;
    }

    /// Sends a command of the Chrome DevTools Protocol.
    async fn devtools(&self, command: &str, parameters: Value) {
        let session = self.driver.session_id().await.unwrap().expect("a session");
        let url = format!("http://127.0.0.1:{}/session/{session}/goog/cdp/execute", self.port);
        let body = json!({ "cmd": command, "params": parameters }).to_string();
        let response = http().build().unwrap().post(url).body(body).send().await.unwrap();
        assert!(response.status().is_success(), "{command}: {}", response.text().await.unwrap());
    }

    async fn resize(&self, looks: BrowserOptions, height: u64) {
        let size = json!({ "width": looks.width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        self.devtools("Emulation.setDeviceMetricsOverride", size).await;
    }

    /// By how many pixels the page is wider than the window.
    pub async fn excess_width(&self) -> u64 {
        let script = "const page = document.documentElement; return page.scrollWidth - page.clientWidth";
        self.eval(script).await.as_u64().expect("a number")
    }

    /// Takes a full-page screenshot, up to 3,000 pixels tall.
    pub async fn screenshot(&self, looks: BrowserOptions) -> Vec<u8> {
        let height = self.eval("return document.documentElement.scrollHeight").await.as_u64().unwrap();
        self.screenshot_of_top(looks, height.min(3000)).await
    }

    /// Takes a screenshot of a window of this height.
    pub async fn screenshot_of_top(&self, looks: BrowserOptions, height: u64) -> Vec<u8> {
        self.resize(looks, height).await;
        let picture = self.driver.screenshot().await.expect("a picture");
        self.resize(looks, looks.height.into()).await;
        picture
    }

    /// Runs axe-core, and returns each serious or critical violation with its elements.
    pub async fn accessibility_violations(&self, axe: &str) -> Vec<String> {
        self.driver.execute(axe, Vec::new()).await.expect("it is loaded");
        let run = "const done = arguments[0]; axe.run().then((found) => done(found.violations \
            .filter((one) => ['serious', 'critical'].includes(one.impact)) \
            .map((one) => `${one.id}: ${one.nodes.map((node) => node.html).join(' ')}`)))";
        serde_json::from_value(self.driver.execute_async(run, Vec::new()).await.expect("it runs"))
            .expect("texts")
    }

    pub async fn path(&self) -> String {
        self.driver.current_url().await.unwrap().path().to_owned()
    }
}
