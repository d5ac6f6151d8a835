//! The browser application, which `console/run.sh build` writes to `assets/console`.

use std::sync::LazyLock;

use axum::{
    extract::Path,
    http::{
        HeaderMap, StatusCode,
        header::{CACHE_CONTROL, CONTENT_TYPE, ETAG, IF_NONE_MATCH},
    },
    response::{IntoResponse, Response},
};

struct Asset {
    name: &'static str,
    content_type: &'static str,
    bytes: &'static [u8],
    etag: String,
}

macro_rules! asset {
    ($name:literal, $content_type:literal) => {{
        let bytes = include_bytes!(concat!("../../../assets/console/", $name));
        Asset { name: $name, content_type: $content_type, bytes, etag: format!("\"{:08x}\"", crc32c::crc32c(bytes)) }
    }};
}

static ASSETS: LazyLock<[Asset; 6]> = LazyLock::new(|| {
    [
        asset!("index.html", "text/html; charset=utf-8"),
        asset!("console.js", "text/javascript; charset=utf-8"),
        asset!("console.css", "text/css; charset=utf-8"),
        asset!("favicon.svg", "image/svg+xml"),
        asset!("openapi.json", "application/json"),
        asset!("licenses.txt", "text/plain; charset=utf-8"),
    ]
});

/// The application chooses the view from the URL.
pub(super) async fn page(headers: HeaderMap) -> Response {
    respond("index.html", &headers)
}

pub(super) async fn openapi(headers: HeaderMap) -> Response {
    respond("openapi.json", &headers)
}

pub(super) async fn file(Path(name): Path<String>, headers: HeaderMap) -> Response {
    respond(&name, &headers)
}

fn respond(name: &str, request: &HeaderMap) -> Response {
    let Some(asset) = ASSETS.iter().find(|asset| asset.name == name) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    // Revalidated on each use, because an upgrade changes the content but not the name.
    let headers = [(CONTENT_TYPE, asset.content_type), (CACHE_CONTROL, "no-cache"), (ETAG, asset.etag.as_str())];
    if request.get(IF_NONE_MATCH).is_some_and(|etag| *etag == *asset.etag) {
        return (StatusCode::NOT_MODIFIED, headers).into_response();
    }
    (headers, asset.bytes).into_response()
}
