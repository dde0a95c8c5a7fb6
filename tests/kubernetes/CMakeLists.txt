# The manifests of deploy/kubernetes, offline: types of the Kubernetes API and rules of our own.
if(PB_FUZZ OR PB_SANITIZE STREQUAL "thread")
  return()
endif()
set(PB_NPM_KUBERNETES "" CACHE PATH "Where the npm packages of tests/kubernetes are installed (tests/run.sh does it)")
set(PB_HELM "${CMAKE_SOURCE_DIR}/build/helm" CACHE PATH "Where helm and kustomize are installed, unless on the PATH (tests/run.sh does it)")
find_program(NODE node)
if(NOT NODE)
  set(NODE ${CMAKE_COMMAND} -E env sh -c "echo 'skipped: node is not installed'; exit 77")
endif()

foreach(test manifests upgrade chart platform mistakes backup mx components listeners)
  add_test(NAME kubernetes_${test} COMMAND ${NODE} ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.mjs)
  set_tests_properties(kubernetes_${test} PROPERTIES LABELS full TIMEOUT 600 SKIP_RETURN_CODE 77
    ENVIRONMENT "PB_BIN=$<TARGET_FILE:pillarbox>;PB_NPM_KUBERNETES=${PB_NPM_KUBERNETES};PB_HELM=${PB_HELM}")
endforeach()
set_tests_properties(kubernetes_platform kubernetes_mistakes kubernetes_backup kubernetes_mx PROPERTIES LABELS long TIMEOUT 1200)
