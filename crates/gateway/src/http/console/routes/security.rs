//! Users and ACLs.

use std::collections::BTreeMap;

use axum::{Extension, http::StatusCode};
use serde::{Deserialize, Serialize};
use serde_json::json;
use store::Acl;

use crate::{
    http::console::{
        access::User,
        error::Result,
        extract::{Body, List, Named, Params, Reply, page_json},
    },
    operations::{
        acls,
        users::{self, UserAdmin},
    },
};

pub(super) async fn users(Extension(user): Extension<User>, List(request): List) -> Reply {
    let mut found: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (name, mechanism, _) in users::list(user.caller(), None).await? {
        found.entry(name).or_default().push(mechanism);
    }
    let page = request.page(found.into_iter().filter(|(name, _)| request.matches(name)));
    Ok(page_json(page, |(name, mechanisms)| json!({"name": name, "mechanisms": mechanisms})))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Password {
    password: String,
}

pub(super) async fn set_user(
    Extension(user): Extension<User>,
    Params(Named { name }): Params<Named>,
    Body(Password { password }): Body<Password>,
) -> Result<StatusCode> {
    user.audit(format!("user {name}"));
    UserAdmin::authorize(user.caller())?.set_password(&name, Some(&password)).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn delete_user(
    Extension(user): Extension<User>,
    Params(Named { name }): Params<Named>,
) -> Result<StatusCode> {
    user.audit(format!("user {name}"));
    UserAdmin::authorize(user.caller())?.set_password(&name, None).await?;
    Ok(StatusCode::NO_CONTENT)
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Acl", deny_unknown_fields)]
struct AclFields {
    resource_type: String,
    resource_name: String,
    pattern_type: String,
    principal: String,
    host: String,
    operation: String,
    #[serde(rename = "permission")]
    permission_type: String,
}

#[derive(Serialize, Deserialize)]
pub(super) struct AclJson(#[serde(with = "AclFields")] Acl);

pub(super) async fn acls(Extension(user): Extension<User>, List(request): List) -> Reply {
    let all = acls::list(user.caller()).await?.into_iter();
    let matches = all.filter(|acl| request.matches(&acl.principal) || request.matches(&acl.resource_name));
    Ok(page_json(request.page(matches.map(AclJson)), |acl| json!(acl)))
}

pub(super) async fn create_acl(
    Extension(user): Extension<User>,
    Body(AclJson(acl)): Body<AclJson>,
) -> Result<StatusCode> {
    user.audit(format!("{acl:?}"));
    acls::validate_strictly(&acl)?;
    acls::create(user.caller(), &[acl]).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn delete_acl(
    Extension(user): Extension<User>,
    Body(AclJson(acl)): Body<AclJson>,
) -> Result<StatusCode> {
    user.audit(format!("{acl:?}"));
    acls::delete(user.caller(), |stored| *stored == acl).await?;
    Ok(StatusCode::NO_CONTENT)
}
