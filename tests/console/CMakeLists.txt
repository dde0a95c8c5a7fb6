# The console: its linters, and each role's tasks in Chromium.
if(PB_FUZZ OR PB_SANITIZE STREQUAL "thread")
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
include(${CMAKE_SOURCE_DIR}/tests/support/row_options.cmake)
set(PB_NPM_CONSOLE "" CACHE PATH "Where the npm packages of tests/console are installed (tests/run.sh does it)")
find_program(NODE node)
if(NOT NODE)
  set(NODE ${CMAKE_COMMAND} -E env sh -c "echo 'skipped: node is not installed'; exit 77")
endif()

function(pb_console name labels)
  add_test(NAME console_${name} COMMAND ${ARGN})
  set_tests_properties(console_${name} PROPERTIES LABELS "${labels}" TIMEOUT 1800 SKIP_RETURN_CODE 77 ENVIRONMENT
    "PB_BIN=$<TARGET_FILE:pillarbox>;PB_NPM_CONSOLE=${PB_NPM_CONSOLE};PYTHONDONTWRITEBYTECODE=1;PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/support")
endfunction()

pb_console(lint full ${NODE} ${CMAKE_CURRENT_SOURCE_DIR}/lint.js)
pb_console(texts full ${NODE} ${CMAKE_CURRENT_SOURCE_DIR}/texts_test.js)
pb_console(qr full ${NODE} ${CMAKE_CURRENT_SOURCE_DIR}/qr_test.js)
pb_console(tasks "full;e2e" ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/console_e2e.py short)
foreach(part 1 2 3)
  pb_console(tasks_long_${part} long ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/console_e2e.py long/${part}/3)
  pb_row_options(console_tasks_long_${part} FALSE TRUE) # REAL_HASH: one task needs an import that outlasts a request
endforeach()
pb_console(tasks_german long ${CMAKE_COMMAND} -E env PB_LANGUAGE=de ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/console_e2e.py
  providerHoldsATenantAndInspectsItsMail providerLetsAMovedDomainFollowItsMx
  userWritesARuleAndMailObeysIt aTranslatedFolderNameMeansTheStandardFolder theLossOfATeamsLastReaderIsAnnouncedFirst
  anOfficeMovesInFromItsList anAdministratorSkipsRowsAndColumns aNewUserGetsAPasswordOrAnInvitation anEmployeeLeaves invitationsShowTheirState
  aLockoutNeedsConfirmationAndTheProviderLiftsIt aChangeThatEndsTheCallersOwnAccessSaysSo
  everyScreenIsAccessibleAndFits userForgetsThePassword userFindsALostOrder)
pb_console(site long ${NODE} ${CMAKE_CURRENT_SOURCE_DIR}/site.js)
