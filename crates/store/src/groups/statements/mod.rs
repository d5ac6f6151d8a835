//! The statements of this room, by table.

mod groups;
mod leases;
mod members;
mod offsets;
mod registrations;

use groups::GroupStatements;
use leases::LeaseStatements;
use members::MemberStatements;
use offsets::OffsetStatements;
use registrations::RegistrationStatements;

use crate::database::Tables;

pub(super) struct Statements {
    pub(super) groups: GroupStatements,
    pub(super) leases: LeaseStatements,
    pub(super) members: MemberStatements,
    pub(super) offsets: OffsetStatements,
    pub(super) registrations: RegistrationStatements,
}

impl Statements {
    pub(super) fn new(tables: &Tables) -> Statements {
        Statements {
            groups: GroupStatements::new(tables),
            leases: LeaseStatements::new(tables),
            members: MemberStatements::new(tables),
            offsets: OffsetStatements::new(tables),
            registrations: RegistrationStatements::new(tables),
        }
    }
}
